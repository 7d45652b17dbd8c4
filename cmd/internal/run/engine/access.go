package engine

import (
	"focus/agent"
	"focus/cmd/internal/run/tally"
	"focus/internal/replies"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// Access is what a user's search, value or credit can use while its task is played. In a rehearsal, it has only
// Task and Player.
type Access struct {
	Task   *rollout.Task
	Player Player
	Log    *replies.Answers
	// Replies answers from the log of the run, or asks the policy.
	Replies agent.Replies
	// Policy is that of the engine, which a trainer can pause.
	Policy policy.Policy
	// Count counts for the group of the task.
	Count *tally.Counters

	// cost is that of the expansion whose values are asked for, or nil.
	cost *search.Cost
}

// Scorer returns one that logs its scores, and counts their tokens. It cannot be used in a rehearsal.
func (a Access) Scorer() agent.Scorer {
	s := agent.Scorer{Policy: a.Policy, Task: *a.Task, Log: a.Log, Count: a.countScores}
	if toolsOf := a.Player.Abilities().Tools; toolsOf != nil {
		s.Tools = toolsOf(*a.Task)
	}
	return s
}

func (a Access) countScores(tokens int) {
	if a.Count != nil {
		a.Count.Scores(tokens)
	}
	if a.cost != nil {
		a.cost.PromptTokens += tokens
	}
}

func (e *engine) accessTo(a *active, log *replies.Answers) Access {
	return Access{Task: &a.search.Tree().Task, Player: a.Player, Log: log, Replies: e.replies, Policy: e.Policy, Count: a.count}
}
