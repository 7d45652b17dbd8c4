package agent

import (
	"context"
	"fmt"
	"runtime/debug"

	"focus/env"
	"focus/internal/host/account"
	"focus/internal/host/kvslot"
	"focus/internal/resume/outside"
	"focus/internal/resume/replay"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// Expansion says what to play: from a checkpoint or from the start of a task, to
// a later branch point or to the end of the rollout.
type Expansion struct {
	Task rollout.Task
	// From is the checkpoint to continue. It does not change. Nil starts the
	// task.
	From *rollout.State
	// Start is where a rollout without From begins; see [Agent.Follow]. Nil is the root.
	Start *rollout.State
	// Branch names the branch; see [rollout.State].
	Branch string
	// Decisions is the least number of turns to play. The expansion ends at the
	// next branch point after them whose prompt fits; 0 plays to the end of the
	// rollout.
	Decisions int
	// Keep returns the branch points on the way too.
	Keep bool
	// Sampling replaces temperature and truncation; nil keeps those of the agent.
	// Replies then also get logprobs at temperature 1 without truncation.
	Sampling *rollout.SamplingParams
	// Step, when set, is called with the new turns after each step.
	Step func([]*rollout.Turn)
	// Scored, when set, is called after each [Agent.Score] with the number of ids that the policy has read for it.
	// Several calls can run at once.
	Scored func(tokens int)
	// Unused, when set, is called for each summary that was requested in the background and then not used. It gets the
	// turns of the summary, which join no rollout. There are none if the request has ended without a reply.
	Unused func([]*rollout.Turn)
	// Replies, when set, is used instead of [Config].Replies.
	Replies Replies
	// Log has what the environment has answered in this branch, so that a retry or a resumed run does not ask
	// again. It is nil outside a run. A player only passes it on: to [Agent.Play], [Agent.WithLog] or [env.WithLog].
	Log *replies.Answers
	// Handover lets the first continuation of a checkpoint take over its live session in place of a replay. It is
	// nil outside a run. A player only passes it on to [Agent.Play].
	Handover *replay.Handover
	// Hint is given to the branch before its first turn. It can be nil.
	Hint *rollout.Hint
}

// Checkpoint is a state that an expansion reached.
type Checkpoint struct {
	State rollout.State
	// Branchable says that other rollouts may continue from here.
	Branchable bool
	// Replay is how many tool calls a replay needs to rebuild the session. A budget is charged them also if
	// the session is taken over, so that a tree does not depend on which sessions were kept.
	Replay int
}

// Play plays an expansion. It returns the branch points that were kept and, as
// the last checkpoint, the end of the expansion. When it returns an error, the
// last checkpoint is the last good state. An error is a failure of the
// infrastructure, never of the model.
func (a *Agent) Play(ctx context.Context, e Expansion) (path []Checkpoint, err error) {
	var s rollout.State
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("play task %s, branch %q: panic: %v\n%s", e.Task.ID, e.Branch, r, debug.Stack())
		}
		if err != nil {
			path = append(path, Checkpoint{State: Release(s)})
		}
	}()
	ctx, held := kvslot.Begin(ctx)
	defer held.End()
	defer account.Begin(ctx, account.Loop).End()
	a = a.playing(&e)
	if err := a.begin(ctx, &e, &s); err != nil {
		return path, err
	}
	if !a.replaysAtFirstUse() {
		a.handover.opened(0)
	}
	a, err = a.ForTask(&s.Task)
	if err != nil {
		return path, err
	}
	if a.reachesFolds(&e) {
		a = a.withPrefetch(ctx, e.Unused)
		defer a.prefetch.cancel()
	}
	if err := a.giveHint(&s, e.Hint); err != nil {
		return path, err
	}
	for decisions := 0; !ended(&s); {
		next := s
		stepErr := a.step(ctx, &next, byBudget)
		if err := a.checkStep(&s, &next, stepErr); err != nil {
			return path, err
		}
		added, branchable, err := a.moveOn(&e, &s, &next)
		if err != nil {
			return path, err
		}
		for _, t := range added {
			if t.Tag == rollout.TagTask {
				decisions++
			}
		}
		if !branchable {
			continue
		}
		pause, err := a.mayPause(&e, &s, decisions)
		if err != nil {
			return path, err
		}
		if pause {
			break
		}
		if e.Keep {
			if path, err = a.appendKept(ctx, path, &s); err != nil {
				return path, err
			}
		}
	}
	path = withoutDeadEnds(path, &s)
	return a.appendEnd(ctx, path, &s), nil
}

// moveOn sets s to the state after a step. It returns the new turns, and whether s is then a branch point.
func (a *Agent) moveOn(e *Expansion, s, next *rollout.State) (added []*rollout.Turn, branchable bool, err error) {
	added, err = next.Edge(*s)
	if err != nil {
		return nil, false, err
	}
	if e.Step != nil {
		e.Step(added)
	}
	moved := len(added) > 0 || next.Compactions > s.Compactions
	*s = *next
	if s.Done() || !moved || !a.cfg.BranchPoints.Branchable(*s) {
		return added, false, nil
	}
	return added, a.newStep(s, byBudget).exhausted() == "" && outside.Forkable(s.Workspace), nil
}

// playing returns the agent with the log, the replies, the handover and the sampling of an expansion.
func (a *Agent) playing(e *Expansion) *Agent {
	a = a.WithLog(e.Log).WithReplies(e.Replies).withHandover(e.Handover)
	if e.Scored != nil {
		a = new(*a)
		a.cfg.countScores = e.Scored
	}
	if e.Sampling != nil {
		a = a.withSampling(*e.Sampling)
	}
	return a
}

// begin sets s to the first state of an expansion. After an error or a panic, s has no session.
func (a *Agent) begin(ctx context.Context, e *Expansion, s *rollout.State) (err error) {
	var first rollout.State
	switch s.Task, s.Branch = e.Task, e.Branch; {
	case e.From != nil:
		*s = withoutResources(*e.From)
		s.Branch = e.Branch
		if a.takeOver(s) {
			return nil
		}
		first, err = a.Branch(ctx, *e.From, e.Branch)
	case e.Start != nil:
		first, err = a.fromStart(ctx, *e.Start, e.Branch)
	default:
		first, err = a.Start(ctx, e.Task, e.Branch)
	}
	if err == nil {
		*s = first
		a.handover.rebuilt()
	}
	return err
}

// appendKept appends a copy of s, from which other rollouts can continue.
func (a *Agent) appendKept(ctx context.Context, path []Checkpoint, s *rollout.State) ([]Checkpoint, error) {
	kept, err := a.Checkpoint(ctx, *s)
	if err != nil {
		return path, err
	}
	return append(path, a.checkpointOf(kept, true)), nil
}

// appendEnd appends the last state of an expansion.
func (a *Agent) appendEnd(ctx context.Context, path []Checkpoint, s *rollout.State) []Checkpoint {
	*s = a.leave(ctx, s)
	return append(path, a.checkpointOf(*s, !s.Done()))
}

func (a *Agent) checkpointOf(s rollout.State, branchable bool) Checkpoint {
	return Checkpoint{State: s, Branchable: branchable, Replay: a.ReplayCalls(s)}
}

// Bounds returns the most generate requests and sampled ids that an expansion
// from s can take, without those of folds. Without MaxSteps it counts 16 steps, and without MaxTokens 512 ids for a
// reply, so the expansion can then take more.
func (a *Agent) Bounds(s rollout.State, decisions int) (turns, tokens int) {
	b := a.usualBudget(&s)
	turns = b.replies()
	tokens = min(turns*b.maxTokens, max(0, b.tokens.left()))
	perTurn := b.maxTokens
	if cut := a.segments; cut != nil {
		perTurn = min(perTurn, cut.Tokens)
		turns += tokens / cut.Tokens
		if len(cut.Stop) > 0 {
			turns = tokens // each id can end a segment
		}
	}
	// An edge can end after its last decision only if every turn is a branch point.
	if _, every := a.cfg.BranchPoints.(rollout.EveryDecision); every && decisions > 0 && decisions < turns {
		turns = decisions
		tokens = min(tokens, turns*perTurn)
	}
	return turns, tokens
}

// withSampling returns an agent with another temperature and truncation. Its
// replies also get the logprobs for [rollout.Turn.Anchor].
func (a *Agent) withSampling(sp rollout.SamplingParams) *Agent {
	out := *a
	own := &out.cfg.Sampling
	own.Temperature, own.TopP, own.TopK, own.MinP = sp.Temperature, sp.TopP, sp.TopK, sp.MinP
	out.cfg.scorer = a.can.Score
	if r, ok := a.cfg.Replies.(scorer); ok && a.can.Score != nil {
		out.cfg.scorer = r.Score
	}
	return &out
}

// branching says how the environment's rollouts can branch.
func (a *Agent) branching() env.Branching { return a.envCan.Branching() }
