package program

import (
	"context"
	"fmt"

	"focus/cmd/internal/engine/tally"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// withOwnScores returns a rollout with the scores that its program has given to it and to its agents.
func (p *Player) withOwnScores(s rollout.State, end exit) rollout.State {
	outcome, missing := scoring.OfRollout(s, end.reward, end.agents)
	switch {
	case missing == nil:
		s.Settled = &rollout.Transition{Done: true, Outcome: outcome, Agents: end.agents, MistakeTurn: end.mistakeTurn, Metrics: end.metrics}
		// The program has scored each agent itself, so nothing depends on which one is the main one.
		if end.agents != nil && p.job.MustReward {
			delete(s.Counts, string(tally.UncertainMain))
		}
	case p.job.MustReward || p.job.RewardsOutcome:
		s.Stop = rollout.StopFailed
		s.Failure = missing
	}
	return s
}

// warnOfUncertainMain warns at the first rollout whose reward may have read the wrong conversation.
func (p *Player) warnOfUncertainMain(ctx context.Context, s rollout.State) {
	// If the job has no reward of its own, the program or the tests score the rollout. Neither of them reads a
	// conversation, so no warning is needed.
	if tally.UncertainMain.In(s.Counts) == 0 || p.job.MustReward {
		return
	}
	read := "the one that was asked last"
	if last := s.Live(); last != nil {
		read = fmt.Sprintf("that of %q, which ends with %.60q", last.AgentName(), secret.Of(ctx).Hide(s.Messages.At(s.Messages.Len()-1).Content))
	}
	problem := "several conversations could be the main one"
	if wanted := p.config.Rules.Main; wanted != "" {
		problem = fmt.Sprintf("player.main is %q, and that is not exactly one conversation", wanted)
	}
	p.job.warn(notice.ProgramAgents, fmt.Sprintf("task %s: %s. The program has the agents %q, and rewards read %s. %s",
		s.Task.ID, problem, s.AgentNames(), read, tally.MainAdvice))
}
