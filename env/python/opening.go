package python

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/turn/opening"
	"focus/rollout"
)

// mayBeginEmpty reports whether a task may begin without any message. That is so for a game that makes its tasks from
// seeds, also if a row has "prompt": []. No question can be lost there.
func (w *World) mayBeginEmpty(task rollout.Task) bool {
	return w.loaded.Tasks == "seeds" && (len(task.Row) == 0 || gjson.GetBytes(task.Row, "prompt").Exists())
}

// systemRole matches the role of a system message in any column of a row, also in one that has its JSON as a text.
var systemRole = regexp.MustCompile(`(?i):\s*\\?"(system|developer)\\?"`)

// lacksPrompt reports whether a task has no message, except the system message that the job adds.
func (w *World) lacksPrompt(task rollout.Task) bool {
	if len(task.Messages) == 0 {
		return true
	}
	if !w.loaded.Observes || !opening.OnlySystem(task.Messages) {
		return false
	}
	if len(task.Row) == 0 {
		return task.Family == w.loaded.Name // otherwise Go code has written the task, with its own system message
	}
	return !systemRole.Match(task.Row)
}

// firstMessages returns the messages with which a rollout of a task begins, given the worker's answer to `open`.
func (w *World) firstMessages(task rollout.Task, a stepped) ([]rollout.Message, error) {
	if !w.lacksPrompt(task) {
		return w.joined(task, a), nil
	}
	written := slices.Clone(a.Messages)
	if len(task.Messages) > 0 {
		ofJob := func(m rollout.Message) bool { return isSystem(m) && m.Content == task.Messages[0].Content }
		if i := slices.IndexFunc(written, ofJob); i >= 0 {
			written = slices.Delete(written, i, i+1)
		}
	}
	if !slices.ContainsFunc(written, hasContent) && !w.mayBeginEmpty(task) {
		return nil, opening.ErrEmpty
	}
	// The environment has written the prompt, and tasks.system is only for prompts without a system message.
	if len(written) > 0 && isSystem(written[0]) {
		return written, nil
	}
	return w.joined(task, a), nil
}

func isSystem(m rollout.Message) bool { return m.Role == rollout.RoleSystem }

func hasContent(m rollout.Message) bool {
	return strings.TrimSpace(m.Content) != "" || len(m.Pictures) > 0
}

// joined returns the worker's first messages of a rollout. The first observation either continues the prompt's last
// message, or follows it as a message of its own.
func (w *World) joined(task rollout.Task, a stepped) []rollout.Message {
	last := len(a.Messages) - 1
	if last < 1 || !a.Written[last].Joins {
		return a.Messages
	}
	prompt := a.Messages[:last]
	// After a system message alone, the observation is the first message of the user. But GRPOTrainer continues
	// even a system message in the column `prompt`, and a class that is written for it must get the same tokens.
	asInTRL := w.loaded.Convention == "trl" && gjson.GetBytes(task.Row, "prompt.0").Exists()
	continues := !opening.OnlySystem(prompt) || asInTRL
	if w.loaded.Convention == "textarena" {
		continues = false // the user cannot begin the game's text with a separator
	}
	return opening.Of(opening.Parts{Prompt: prompt, Observation: a.Messages[last], Continues: continues})
}

// checkTask tries the environment on a task. It refuses a row without a prompt, unless `reset` writes one.
func (w *World) checkTask(ctx context.Context, task rollout.Task) error {
	if err := w.checkCells(ctx, w.fn, task); err != nil {
		return err
	}
	if err := w.try(ctx, task); err != nil {
		return err
	}
	if !w.lacksPrompt(task) || len(task.Row) == 0 || w.openingChecked.Load() {
		return nil
	}
	start, err := w.Reset(ctx, task)
	if errors.Is(err, opening.ErrEmpty) {
		return opening.ErrEmpty
	}
	w.openingChecked.Store(true)
	if err == nil {
		return start.Session.Close()
	}
	return ctx.Err() // the rollouts try any other failure again, and report it
}
