package job

import (
	"context"
	"slices"
	"strings"

	"focus/dataset/taskfile"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// gatherFromTasks copies the guesses and the certain mistakes of a dataset into a channel. It returns the texts of the
// other mistakes, which only [Source.refuseMisread] can decide.
func (p *Plan) gatherFromTasks(set *taskfile.Set, channel *notice.Channel) (undecided []string) {
	// The notes are read first, so that a mistake which arrives between the two reads does not count as a guess.
	guesses := set.Notes()
	for _, m := range set.Mistakes() {
		guesses = slices.DeleteFunc(guesses, func(text string) bool { return text == m.Text })
		if p.isCertain(m) {
			channel.WarnAbout(notice.TaskMisread, m.Kind, m.Text)
		} else {
			undecided = append(undecided, m.Text)
		}
	}
	channel.WarnEach(notice.TaskGuess, guesses...)
	return undecided
}

// isCertain reports whether a mistake holds whatever the policy and the user's code do.
func (p *Plan) isCertain(m taskfile.Mistake) bool {
	return !m.HasTemplate && (m.Unseen == nil || p.singleReply() && !p.hasOwnManager())
}

// hasOwnManager reports whether a context manager is in Python, where it can show the model a column of the row.
func (p *Plan) hasOwnManager() bool {
	return slices.ContainsFunc(p.Config.Context, func(s config.Section) bool { return KindOf(&p.registry.Managers, s).PathIsFile })
}

// refuseMisread stops the job if a row that was read so far gives a wrong task. Call it before that row is played, and
// once more when the policy is open.
func (s *Source) refuseMisread(ctx context.Context, tasks TaskSet) (err error) {
	set, ok := tasks.(*taskfile.Set)
	if !ok {
		return nil
	}
	for _, m := range set.Mistakes() {
		if _, decided := s.decidedMistakes.Load(m.Kind); decided || m.HasTemplate && s.model == nil {
			continue
		}
		switch {
		case s.Plan.isCertain(m):
			s.Plan.Warnings.WarnAbout(notice.TaskMisread, m.Kind, m.Text)
		case !m.HasTemplate:
			err = s.refuseUnseen(ctx, m)
		case s.model.addsTemplate():
			s.Plan.Warnings.WarnAbout(notice.TaskMisread, m.Kind, m.Text+". The policy would add a second template")
		}
		if err != nil {
			return err
		}
		s.decidedMistakes.Store(m.Kind, true)
	}
	return nil
}

// refuseUnseen stops the job if the environment does not read the columns that a prompt lacks.
func (s *Source) refuseUnseen(ctx context.Context, m taskfile.Mistake) error {
	reads := s.Env.Abilities().ReadsColumn
	// A program and a manager get the row. So does a service or an environment in Go, which need not say what it reads.
	if s.Plan.hasProgram() || s.Plan.hasOwnManager() || reads == nil {
		s.Plan.Warnings.WarnAbout(notice.TaskGuess, m.Kind, m.Text)
		return nil
	}
	var unread []string
	for _, column := range m.Unseen {
		read, err := reads(ctx, column)
		if err != nil {
			return err
		}
		if !read {
			unread = append(unread, column)
		}
	}
	if unread != nil {
		s.Plan.Warnings.WarnAbout(notice.TaskMisread, m.Kind, m.Text+". The environment does not read "+strings.Join(unread, " or ")+" either")
	}
	return nil
}

// addsTemplate reports whether the policy puts more around a prompt than the tokens that begin and end a text. TRL
// gives a prompt that is a text no chat template, and so does its plug-in.
func (m *taskModel) addsTemplate() bool {
	const text, beginAndEnd = "x", 2
	prompt, err := m.policy.Prepare([]rollout.Message{rollout.User(text)}, nil)
	return err != nil || m.can.Encode == nil || prompt.Tokens.Len() == 0 || prompt.Tokens.Len() > len(m.can.Encode(text))+beginAndEnd
}
