package program

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// pictureFolder is the folder in which a command finds the pictures of its task. In a sandbox it is in the program's
// home, so that the task's files stay as they are. On the host it is in the working folder, because the path of the
// home differs in each rollout, and the prompt must not differ.
const pictureFolder = "pictures"

func hasPictures(t rollout.Task) bool {
	return slices.ContainsFunc(t.Messages, func(m rollout.Message) bool { return len(m.Pictures) > 0 })
}

// chatMessages returns the messages of a task as a program can send them to Chat Completions.
func chatMessages(t rollout.Task) (any, error) {
	if !hasPictures(t) {
		return t.Messages, nil
	}
	return content.ForChat(t.Messages)
}

// promptWithFiles returns the messages of a task as one text that names a file for each picture, and those files by
// their paths below folder.
func promptWithFiles(t rollout.Task, folder string) (prompt string, files map[string]string, err error) {
	if !hasPictures(t) {
		return promptOf(t), nil, nil
	}
	files = map[string]string{}
	texts := make([]string, len(t.Messages))
	for i, m := range t.Messages {
		for text, p := range m.Parts() {
			if p != nil {
				data, err := p.Bytes()
				if err != nil {
					return "", nil, err
				}
				name := fmt.Sprintf("%s/%d.%s", pictureFolder, len(files)+1, strings.ToLower(picture.Format(data)))
				files[name] = string(data)
				text = "[picture: " + path.Join(folder, name) + "]"
			}
			texts[i] += text
		}
	}
	return strings.Join(texts, "\n\n"), files, nil
}

// checkPictures refuses a task whose pictures could not reach the model. A program would play it without them, and
// get a 0 that no reply could avoid.
func (p *Player) checkPictures(ctx context.Context, t rollout.Task) error {
	if !hasPictures(t) {
		return nil
	}
	if err := p.checkAgent(t); err != nil {
		return err
	}
	if err := p.CheckTakesPictures(ctx); err != nil {
		return fmt.Errorf("task %s has an image: %w", t.ID, err)
	}
	return nil
}

// checkAgent refuses a task with a picture if the known agent has no tool that shows one.
func (p *Player) checkAgent(t rollout.Task) error {
	if !presets[p.config.Agent].OnlyText || !hasPictures(t) {
		return nil
	}
	return blame.Mark(blame.Job, fmt.Errorf("task %s has an image, and player.agent %s cannot show one to the model: "+
		"choose another agent, or use only the texts with tasks.ignore_media: true", t.ID, p.config.Agent))
}

// storePictures saves each picture that a logged rollout names in the run's folder. Some of them may be in no prompt,
// and so not be saved yet.
func storePictures(log *replies.Answers, p loggedState) error {
	var all rollout.Message
	for _, named := range p.pictures() {
		all.Pictures = append(all.Pictures, rollout.PlacedPicture{Picture: *named})
	}
	return log.StorePictures(all)
}

// noteUnsentPictures counts a rollout in which the policy has seen no picture although the task has one. That stops the
// job, unless the model may have chosen not to open a file, or another model may have described it.
func (p *Player) noteUnsentPictures(run *execution, s rollout.State) {
	if !hasPictures(s.Task) {
		return
	}
	code := notice.PictureUnseen
	if run.attempt != nil || len(run.session.OtherModels()) > 0 || s.Reason() != rollout.StopAnswered {
		code = notice.PictureUnopened
	}
	for t := range s.Turns() {
		if t.Context.HasPictures() {
			return
		}
		if t.Conversation != nil && len(t.Conversation.Tools) > 0 {
			code = notice.PictureUnopened
		}
	}
	tally.GroupIgnored.Of("task_pictures").Set(s.Counts, 1)
	p.job.Warnings.WarnAbout(code, "task of a program", fmt.Sprintf("task %s has an image, and the program has sent none to the policy. Send the task's `messages`, which have "+
		"the images, or give the model a tool that shows image files; see `focus help images`. If the model is meant to go without, write `warnings: {%s: ignore}`", s.Task.ID, code))
}
