package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/dataset/taskfile"
	"focus/internal/blame"
	"focus/internal/content"
	"focus/internal/sandbox"
	"focus/policy"
	"focus/rollout"
)

// firstRows is how many rows are checked before a job starts. The others are checked when their turn
// comes, so that a large file starts at once.
const firstRows = 1000

// errTooLong marks a row that tasks.max_prompt_tokens leaves out.
var errTooLong = errors.New("more than tasks.max_prompt_tokens")

// task returns the task of a row.
func (s *Source) task(row, draw int) (rollout.Task, error) {
	t, err := s.Tasks.Task(row)
	if _, bad := errors.AsType[*taskfile.RowError](err); !bad {
		err = blame.Mark(blame.Outage, err) // the disk with the copy of the rows has failed
	}
	t.Draw = draw
	if err != nil {
		return s.own(t), err
	}
	return s.complete(t)
}

// complete returns a task that was read with all that this source adds to it.
func (s *Source) complete(t rollout.Task) (rollout.Task, error) {
	t, err := s.withTemplate(s.own(t))
	if err != nil {
		return t, err
	}
	return s.withSolved(t)
}

// own returns a task that was read as this source plays it.
func (s *Source) own(t rollout.Task) rollout.Task {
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
	// Only if all of these rows are good is their number also the row from which the checks go on.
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

// playable refuses a row that the environment cannot play. Its own tasks are trusted, unless it
// takes rows without a prompt too: then it may need their columns.
func (s *Source) playable(ctx context.Context, t rollout.Task) error {
	can := s.Env.Abilities()
	if s.Plan.Config.Tasks.Path == nil && !can.WritesPrompt {
		return nil
	}
	writesPrompt := can.Task != nil || can.List != nil || can.WritesPrompt && s.Plan.promptIsOptional()
	if len(t.Messages) == 0 && !writesPrompt {
		return fmt.Errorf("%s: the prompt of task %s is empty, and this environment writes none: name the column with the question in tasks.columns.prompt", t.Origin, t.ID)
	}
	if can.CheckTask != nil {
		if err := blame.Await(ctx, func() error { return can.CheckTask(ctx, t) }); err != nil {
			return fmt.Errorf("%s: task %s cannot run in this environment: %w", cmp.Or(t.Origin, "without tasks.path"), t.ID, err)
		}
	}
	return nil
}

// scorable refuses tasks that a reward cannot score, or that lack the teacher's hint. It returns
// [sandbox.ErrElsewhere] if they are good as far as the owner of a run with workers can tell.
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

// short refuses a row whose prompt is too long, if the job leaves such rows out. It does not count what an
// environment adds to the prompt.
func (s *Source) short(t rollout.Task) error {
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
	if s.oversized(t, cmp.Or(c.MaxPromptTokens, window)) {
		if c.MaxPromptTokens > 0 {
			return fmt.Errorf("%s: the prompt has far %w", t.Origin, errTooLong)
		}
		return fmt.Errorf("%s: the prompt has far more tokens than the model's window of %d", t.Origin, window)
	}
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

// oversized reports whether the messages of a task alone have far more tokens than limit.
func (s *Source) oversized(t rollout.Task, limit int) bool {
	return content.ExceedsTokens(t.Messages, limit, func(messages []rollout.Message) int {
		p, _ := s.agent.Policy.Prepare(messages, nil) // the whole prompt reports the error
		return p.Tokens.Len()
	})
}

// check refuses the task of a row when its turn has come.
func (s *Source) check(ctx context.Context, row int, t rollout.Task) error {
	if row >= s.checked {
		// A check can need a sandbox, for which the rollouts that play may have left no room.
		err := s.checks.Do(ctx, func(ctx context.Context) error { return cmp.Or(s.playable(ctx, t), s.scorableAnywhere(ctx, t)) })
		if err != nil {
			return err
		}
	}
	return s.short(t)
}

// skips reports whether a row with this error is left out.
func (s *Source) skips(err error) bool {
	// The server is asked for the ids of a row's pictures. If it takes none or fails, the row is not to blame.
	failed, isRequest := errors.AsType[*policy.Error](err)
	if errors.Is(err, policy.ErrNoPictures) || errors.Is(err, ErrNewReply) || isRequest && failed.Temporary() {
		return false
	}
	return errors.Is(err, errTooLong) || s.Plan.Config.Tasks.SkipBadRows && !outage(err)
}

// outage reports whether an error in reading or checking a row is not the fault of that row.
func outage(err error) bool {
	// A shortage counts with any verdict. It has that of Job if the check has not fitted alone.
	return blame.Of(err) == blame.Gone || blame.Of(err) == blame.Outage || blame.ShortageIn(err) != nil
}
