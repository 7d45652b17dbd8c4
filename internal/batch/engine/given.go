package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"focus/agent"
	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/host/account"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/rollout"
)

// givenBranch is the branch name under which the log keeps the replay of a solved conversation.
const givenBranch = "given"

// stepsName returns the name under which the log keeps the environment's answers to a branch. The name has the length
// of the prefix in s, which may be nil: a resumed run can give the group another prefix, after which the same actions
// have other answers.
func stepsName(branch string, s *rollout.State) string {
	if s == nil || s.Given == nil {
		return branch
	}
	return fmt.Sprint(branch, " after ", len(s.Given))
}

// givenStart is the state after the prefix, from which all rollouts of a task with a solved conversation start. The
// first rollout of the group computes it for all.
type givenStart struct {
	mu    sync.Mutex
	found bool
	// start is the state after the prefix. It has no given turns if the group starts without a prefix,
	// and skipped then says why.
	start   rollout.State
	skipped string
	// failures counts the replays of the solved conversation in which the environment has failed.
	failures int
}

// release closes the session of the state after the prefix. No rollout of the group may be playing.
func (g *givenStart) release() { g.start = agent.Release(g.start) }

// startOf returns the state after the prefix, at which the rollouts of a group begin. It returns nil if they begin
// without a prefix.
func (e *expander) startOf(ctx context.Context, at *expansionRun) (*rollout.State, error) {
	if at.task.Solved == nil || at.can.Follow == nil {
		return nil, nil
	}
	defer account.Begin(ctx, account.Replay).End()
	g := at.given
	g.mu.Lock()
	defer g.mu.Unlock()
	for !g.found {
		first, err := e.follow(ctx, at)
		_, differs := errors.AsType[*agent.UnreproducedError](err)
		switch {
		case err == nil:
			g.found, g.start = true, first
		case ctx.Err() != nil, inFold(err), blame.Of(err) == blame.Neighbour, playedAgain(&rollout.Failure{Err: err}), errors.Is(err, policy.ErrNoPictures):
			// These errors say nothing about the solved conversation, so the prefix is not given up.
			return nil, err
		case !differs && e.makeRoom(ctx, at):
			// Idle sessions of other trees may have caused the failure. They are closed, and the replay is tried again.
		case differs || g.failures >= e.retries || permanent(err):
			// The whole group starts without its prefix. Rollouts with different starts could not share a baseline.
			g.found = true
			g.skipped = secret.Of(ctx).Scrub(err.Error())
		default:
			g.failures++
		}
	}
	if len(g.start.Given) == 0 {
		return nil, nil
	}
	return &g.start, nil
}

// inFold reports whether a fold between given turns has failed, as when the model's server is down.
func inFold(err error) bool {
	var fold interface{ InFold() bool }
	return errors.As(err, &fold) && fold.InFold()
}

// follow replays the solved conversation of a task, and checks that it succeeds. It returns the state after the prefix.
func (e *expander) follow(ctx context.Context, at *expansionRun) (first rollout.State, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
		if err != nil {
			agent.Release(first)
		}
	}()
	log := e.replies.log.Answers(at.run, at.task.Key(), givenBranch)
	log.Doubt = at.stoodStill
	var steps *replies.Steps
	// The environment's answers are logged only if rollouts replay the prefix. Logged answers come without a session,
	// so they do not help rollouts that start from a copy of the session.
	copiesSession := at.can.Branching == env.ByValue || at.can.Branching == env.ByFork
	if at.playsOnce() && !copiesSession {
		steps = log.RecordSteps(givenBranch)
	}
	first, end, err := at.can.Follow(ctx, agent.Expansion{Task: at.task, Branch: log.Branch(), Log: log, Replies: at.replies})
	// After a standstill, an observation that differs says nothing about the solved conversation.
	err = cmp.Or(at.stoodStill(), err)
	if err != nil {
		return first, err
	}
	if !at.task.Solved.Proven {
		if err := at.checkSuccess(ctx, &end); err != nil {
			return first, err
		}
	}
	if len(first.Given) == 0 {
		return first, &agent.UnreproducedError{Reason: "no turn can be given before the last reply, or before the context is full"}
	}
	if steps != nil {
		steps.Finish()
	}
	return first, nil
}

// checkSuccess scores a conversation that was played to its end, and returns an error unless it has succeeded.
func (s *source) checkSuccess(ctx context.Context, end *rollout.State) error {
	s.scorer.score(ctx, ofSolved, end)
	for _, p := range end.Parts {
		if p.BreaksSum() {
			// A reward that broke does not prove that the solved conversation fails. So this is an ordinary error, and
			// the replay is tried again.
			return fmt.Errorf("turn %d: the reward %s broke: %w", end.Replies()-1, p.Name, p.Failure)
		}
	}
	switch reward, scored := end.Reward(); {
	case !scored:
		return cmp.Or(ctx.Err(), error(&agent.UnreproducedError{Turn: end.Replies() - 1, Reason: "the conversation ends without a reward"}))
	case reward <= s.SolvedAbove:
		return &agent.UnreproducedError{Turn: end.Replies() - 1, Reason: fmt.Sprintf("the conversation ends with the reward %v, and a success is above %v", reward, s.SolvedAbove)}
	}
	return nil
}
