package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/dataset/taskfile"
	"focus/internal/batch/wiring"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// firstRows is how many rows are checked before a job starts. The others are checked when their turn
// comes, so that a large file starts at once.
const firstRows = 1000

// errTooLong is the error of a row whose prompt has more tokens than tasks.max_prompt_tokens. The job skips such a row.
var errTooLong = errors.New("more than tasks.max_prompt_tokens")

// task returns the task of a row of the source's dataset. draw is the number of the epoch, from 0.
func (s *Source) task(row, draw int) (rollout.Task, error) {
	t, err := s.Tasks.Task(row)
	if _, bad := errors.AsType[*taskfile.RowError](err); !bad {
		err = blame.Mark(blame.Outage, err) // the disk with the copy of the rows has failed
	}
	t.Draw = draw
	if err != nil {
		return s.withNameAndPrefill(t), err
	}
	return s.withSettings(t)
}

// withSettings returns a task of the dataset with all that the source adds to it: the source's name, the prefill, the
// variables of the chat template and the solved conversation.
func (s *Source) withSettings(t rollout.Task) (rollout.Task, error) {
	t, err := s.withTemplate(s.withNameAndPrefill(t))
	if err != nil {
		return t, err
	}
	return s.withSolved(t)
}

// withNameAndPrefill returns a task with the name of the source. With tasks.prefill, a last message of the assistant
// becomes the beginning of the reply.
func (s *Source) withNameAndPrefill(t rollout.Task) rollout.Task {
	t.Source = s.Plan.Source
	last := len(t.Messages) - 1
	if s.Plan.Config.Tasks.prefills() && last > 0 && t.Messages[last].Role == rollout.RoleAssistant {
		// The model continues this message, so the template must not close it as a finished turn.
		t.Prefill = t.Messages[last].Content
		t.Messages = t.Messages[:last:last]
	}
	return t
}

// checkFirstRows refuses a source with a bad row among its first ones. If bad rows are skipped, one good
// row is enough.
func (s *Source) checkFirstRows(ctx context.Context, scorable func(...rollout.Task) error) error {
	var good []rollout.Task
	var bad error
	skip := s.Plan.Config.Tasks.SkipBadRows
	enough := rowsToCheck(s.Tasks)
	for row := range min(firstRows, s.Tasks.Len()) {
		if row >= enough && len(good) > 0 {
			break
		}
		t, err := s.task(row, 0)
		if err == nil {
			err = s.playable(ctx, t)
		}
		bad = cmp.Or(bad, err)
		if err == nil {
			good = append(good, t)
		} else if !s.skips(err) {
			return err
		}
	}
	if len(good) == 0 {
		return bad
	}
	s.first = good[0]
	err := scorable(good...)
	if errors.Is(err, sandbox.ErrElsewhere) {
		s.firstUnchecked = true
		return nil
	}
	// Later checks may skip the first rows only if all of them are good, because only then is their count also the
	// index of the next row.
	if err == nil && bad == nil {
		s.checked = len(good)
	}
	mayBeGood := func(t rollout.Task) bool {
		err := scorable(t)
		return err == nil || errors.Is(err, sandbox.ErrElsewhere) // a worker checks it when its turn comes
	}
	if err != nil && skip && slices.ContainsFunc(good, mayBeGood) {
		return nil
	}
	return err
}

// playable refuses a task that the environment cannot play. Tasks that the environment has made itself are not checked,
// unless the environment also takes rows without a prompt: it may then need columns that its own tasks lack.
func (s *Source) playable(ctx context.Context, t rollout.Task) error {
	can := s.Env.Abilities()
	if s.Plan.Config.Tasks.Path == nil && !can.WritesPrompt {
		return nil
	}
	writesPrompt := can.Task != nil || can.List != nil || can.WritesPrompt
	if len(t.Messages) == 0 && !writesPrompt {
		return fmt.Errorf("%s: the prompt of task %s is empty, and this environment writes none: name the column with the question in tasks.columns.prompt", t.Origin, t.ID)
	}
	if can.CheckTask != nil {
		if err := blame.Await(ctx, func() error { return can.CheckTask(ctx, t) }); err != nil {
			return fmt.Errorf("%s: task %s cannot run in this environment: %w", cmp.Or(t.Origin, "without tasks.path"), t.ID, err)
		}
	}
	return cmp.Or(s.refuseMisread(ctx, s.Tasks), s.warnOfUnreadTools(ctx, t))
}

// scorable refuses tasks that a reward cannot score, or that lack the column with the teacher's hint. On a coordinator
// it returns [sandbox.ErrElsewhere] if the tasks look good, but a worker must still check them in a sandbox.
func (s *Source) scorable(tasks ...rollout.Task) (unchecked error) {
	for _, t := range tasks {
		if _, err := s.teacherKeys.HintOf(t); err != nil {
			return err
		}
	}
	for _, r := range s.Rewards {
		if r.Check == nil {
			continue
		}
		err := r.Check(tasks)
		if r.Uncounted && s.Plan.Config.Tasks.SkipBadRows {
			continue // a refusal would take the row from the other rewards
		}
		if errors.Is(err, sandbox.ErrElsewhere) {
			unchecked = err
		} else if err != nil {
			return fmt.Errorf("reward %s: %w", r.Name, err)
		}
	}
	return unchecked
}

// checkLength refuses a task whose prompt exceeds tasks.max_prompt_tokens or fills the context length. It checks only
// in a job that skips such rows, and does not count the messages that an environment adds to the prompt.
func (s *Source) checkLength(ctx context.Context, t rollout.Task) error {
	c := s.Plan.Config.Tasks
	if len(t.Messages) == 0 || !c.SkipBadRows && c.MaxPromptTokens == 0 {
		return nil
	}
	var tools []rollout.ToolSchema
	if of := s.Player.Abilities().Tools; of != nil {
		tools = of(t)
	}
	window := s.agent.Policy.Abilities().Window
	// A prompt of many megabytes is refused without tokenizing all of it.
	if s.isFarTooLong(t, cmp.Or(c.MaxPromptTokens, window)) {
		if c.MaxPromptTokens > 0 {
			return fmt.Errorf("%s: the prompt has far %w", t.Origin, errTooLong)
		}
		return fmt.Errorf("%s: the prompt has far more tokens than the model's window of %d", t.Origin, window)
	}
	err := s.checkPrompt(t, tools)
	if err == nil || len(tools) == 0 {
		return err
	}
	// The task may have far fewer tools than its environment. Only a reset shows that.
	if own, differ := s.toolsAfterReset(ctx, t); differ {
		return s.checkPrompt(t, own)
	}
	return err
}

// toolsAfterReset returns the tools of a task's first turn, if its environment names others than the usual ones.
func (s *Source) toolsAfterReset(ctx context.Context, t rollout.Task) (tools []rollout.ToolSchema, differ bool) {
	a, isAgent := s.Player.(wiring.Loop)
	if !isAgent || !s.Env.Abilities().ToolsVary && !s.inPython() || s.checkPrompt(t, nil) != nil {
		return nil, false
	}
	start, err := s.Env.Reset(ctx, t)
	if err != nil {
		return nil, true // the rollouts report the error
	}
	_ = start.Session.Close() // nothing was played in it
	return a.Tools(rollout.State{Task: t, Tools: start.Tools}), start.Tools != nil
}

// checkPrompt refuses a task whose prompt is too long with these tools.
func (s *Source) checkPrompt(t rollout.Task, tools []rollout.ToolSchema) error {
	c, window := s.Plan.Config.Tasks, s.agent.Policy.Abilities().Window
	p, err := s.model.prepare(t, t.Messages, tools)
	if encode := s.agent.Policy.Abilities().Encode; t.Prefill != "" && encode != nil {
		p.Tokens = p.Tokens.Append(encode(t.Prefill)...)
	}
	switch n := p.Tokens.Len(); {
	case err != nil:
		return fmt.Errorf("%s: %w", t.Origin, err)
	case c.MaxPromptTokens > 0 && n > c.MaxPromptTokens:
		return fmt.Errorf("%s: the prompt has %d tokens, %w", t.Origin, n, errTooLong)
	case window > 0 && n >= window: // a prompt that fills the window leaves no token for the reply
		return fmt.Errorf("%s: the prompt has %d tokens, and the model's window %d", t.Origin, n, window)
	}
	return nil
}

// isFarTooLong reports whether the messages of a task alone have far more tokens than limit. It finds that out without
// tokenizing all of a very long text.
func (s *Source) isFarTooLong(t rollout.Task, limit int) bool {
	return content.ExceedsTokens(t.Messages, limit, func(messages []rollout.Message) int {
		p, _ := s.agent.Policy.Prepare(messages, nil) // rendering the whole prompt reports the error
		return p.Tokens.Len()
	})
}

// checkBeforePlay checks the task of a row just before it is played. Of a row that was checked at the start of the job,
// it checks only the length.
func (s *Source) checkBeforePlay(ctx context.Context, row int, t rollout.Task) error {
	if row >= s.checked {
		// A check can need a sandbox, for which the running rollouts may have left no room on the machine.
		err := s.checks.Do(ctx, func(ctx context.Context) error { return cmp.Or(s.playable(ctx, t), s.scorableAnywhere(ctx, t)) })
		if err != nil {
			return err
		}
	}
	return s.checkLength(ctx, t)
}

// skips reports whether the job leaves out a row whose check has given this error. Otherwise the error stops the job.
func (s *Source) skips(err error) bool {
	// The server is asked for the token ids of a row's images. If the server takes no images or fails, the row is not
	// to blame.
	failed, isRequest := errors.AsType[*policy.Error](err)
	if errors.Is(err, policy.ErrNoPictures) || errors.Is(err, ErrNewReply) || isRequest && failed.Temporary() {
		return false
	}
	return errors.Is(err, errTooLong) || s.Plan.Config.Tasks.SkipBadRows && !isOutage(err)
}

// isOutage reports whether an error in reading or checking a row comes from a service or the machine, and is not the
// fault of that row.
func isOutage(err error) bool {
	// A shortage on the machine counts whoever is blamed for it. A check that does not fit on the machine even alone is
	// blamed on the job.
	return blame.Of(err) == blame.Gone || blame.Of(err) == blame.Outage || blame.ShortageIn(err) != nil
}
