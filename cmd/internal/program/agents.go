package program

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/batch/tally"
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
	code := notice.AgentsUncertain
	if p.job.ReadsReply && p.readsWrongReply(s) {
		code = notice.ProgramAgents
	}
	p.job.warn(code, fmt.Sprintf("task %s: %s. The program has the agents %q, and rewards read %s. %s",
		s.Task.ID, problem, s.AgentNames(), read, tally.MainAdvice))
}

// readsWrongReply reports whether the main conversation is known not to have the answer of a program that has ended by
// itself: no agent has the name in player.main, or the program's output is another reply.
func (p *Player) readsWrongReply(s rollout.State) bool {
	if s.Reason() != rollout.StopAnswered || p.KnownAgent || s.Messages.Len() == 0 {
		return false
	}
	if wanted := p.config.Rules.Main; wanted != "" && !slices.Contains(s.AgentNames(), wanted) {
		return p.lacksMain(s.Task)
	}
	if s.Output == nil {
		return false
	}
	output := strings.TrimSpace(*s.Output)
	isOutput := func(messages rollout.List[rollout.Message]) bool {
		reply := strings.TrimSpace(messages.At(messages.Len() - 1).Content)
		return reply != "" && output != "" && (strings.Contains(reply, output) || strings.Contains(output, reply))
	}
	if isOutput(s.Messages) {
		return false
	}
	// The program has replaced a reply that is not trained, as after one that it could not parse.
	return slices.ContainsFunc(slices.Collect(s.Turns()), func(t *rollout.Turn) bool {
		return t.Conversation != nil && t.Unused() == "" && isOutput(t.Conversation.Messages)
	})
}

// noteMain records whether the agent that the job names has had a turn in a rollout.
func (p *Player) noteMain(s rollout.State) {
	if wanted := p.config.Rules.Main; wanted != "" && !p.hadMain.Load() && slices.Contains(s.AgentNames(), wanted) {
		p.hadMain.Store(true)
	}
}

// lacksMain reports whether the agent that the job names has had no turn in any rollout, and no running rollout of the
// task can still give it one. One rollout proves nothing, because a bad reply can end a program before that turn.
func (p *Player) lacksMain(task rollout.Task) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.hadMain.Load() && !slices.Contains(slices.Collect(maps.Values(p.open)), task.Key())
}
