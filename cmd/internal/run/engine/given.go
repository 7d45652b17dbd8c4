package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"focus/agent"
	"focus/env"
	"focus/internal/account"
	"focus/internal/blame"
	"focus/internal/replies"
	"focus/internal/secret"
	"focus/policy"
	"focus/rollout"
)

// givenBranch names the play of a solved conversation in the log.
const givenBranch = "given"

// stepsName names the answers of the environment to a branch from s, which may be nil. A resumed run can give
// the group another start, where the same actions have other answers.
func stepsName(branch string, s *rollout.State) string {
	if s == nil || s.Given == nil {
		return branch
	}
	return fmt.Sprint(branch, " after ", len(s.Given))
}

// givenStart is the start of a group whose task has a solved conversation. Its first rollout finds it for all.
type givenStart struct {
	mu    sync.Mutex
	found bool
	// start has no given turns if the group starts at the root. skipped then says why.
	start   rollout.State
	skipped string
	// failures counts the tries that the environment has failed.
	failures int
}

// release closes the session of the start. No rollout of the group may play.
func (g *givenStart) release() { g.start = agent.Release(g.start) }

// startOf returns where the rollouts of a group begin, or nil for the root.
func (e *engine) startOf(ctx context.Context, at *start) (*rollout.State, error) {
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
			return nil, err // this says nothing about the conversation
		case !differs && e.makeRoom(ctx, at):
			// The idle sessions of other trees may have been in the way.
		case differs || g.failures >= e.Retries || permanent(err):
			// The whole group starts at the root. Rollouts with different starts could not share a baseline.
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

// follow plays the solved conversation of a task, and returns its start if it succeeds.
func (e *engine) follow(ctx context.Context, at *start) (first rollout.State, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
		if err != nil {
			agent.Release(first)
		}
	}()
	log := e.Log.Answers(at.run, at.task.Key(), givenBranch)
	var steps *replies.Steps
	// Logged answers come without a session, so they do not help rollouts that start from a copy of it.
	copiesSession := at.can.Branching == env.ByValue || at.can.Branching == env.ByFork
	if at.playsOnce() && !copiesSession {
		steps = log.RecordSteps(givenBranch)
	}
	first, end, err := at.followWith(ctx, log)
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

// loggingFollower is a player that takes the log for a solved conversation as an argument. The released
// [Abilities].Follow has no place for it.
type loggingFollower interface {
	FollowWithLog(ctx context.Context, task rollout.Task, log *replies.Answers, notes agent.Replies) (start, end rollout.State, err error)
}

// followWith lets the player play the solved conversation of the task.
func (at *start) followWith(ctx context.Context, log *replies.Answers) (first, end rollout.State, err error) {
	if p, ok := at.Player.(loggingFollower); ok {
		return p.FollowWithLog(ctx, at.task, log, at.replies)
	}
	return at.can.Follow(replies.ForLogged(ctx, log.Steps()), at.task, log.Branch())
}

// checkSuccess scores a conversation that was played to its end, and returns an error unless it has succeeded.
func (s *source) checkSuccess(ctx context.Context, end *rollout.State) error {
	s.scorer.score(ctx, ofSolved, end)
	for _, p := range end.Parts {
		if p.BreaksSum() {
			// A broken reward is no proof that the conversation fails, so this error is tried again.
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
