package engine

import (
	"focus/agent"
	"focus/internal/batch/events"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// Access is what a user's search, value model or estimator can use while the rollouts of its task are generated. In a
// rehearsal, it has only Task and Player.
type Access struct {
	Task   *rollout.Task
	Player Player
	Log    *replies.Answers
	// Replies answers a request from the run's log of replies, or else asks the policy.
	Replies agent.Replies
	// Policy is the model that samples the replies. A trainer can pause it.
	Policy policy.Policy
	// Observer gets the events of the task's group.
	Observer events.GroupObserver
	// Memory is what earlier groups have left for this one.
	Memory Memory

	// cost is the cost of the expansion whose values are asked for, to which scored tokens are added. It is nil outside
	// a value model.
	cost *search.Cost
	// tools are those of the task's first turn. They are nil before a rollout has one.
	tools []rollout.ToolSchema
}

// Scorer returns a scorer of logprobs that keeps its results in the log, and counts their tokens. It
// cannot be used in a rehearsal.
func (a Access) Scorer() agent.Scorer {
	s := agent.Scorer{Policy: a.Policy, Task: *a.Task, Tools: a.tools, Log: a.Log, Count: a.countScores}
	if toolsOf := a.Player.Abilities().Tools; s.Tools == nil && toolsOf != nil {
		s.Tools = toolsOf(*a.Task)
	}
	return s
}

func (a Access) countScores(tokens int) {
	if a.Observer != nil {
		a.Observer.Observe(events.TokensScored(tokens))
	}
	if a.cost != nil {
		a.cost.PromptTokens += tokens
	}
}

func (e *engine) accessTo(a *openGroup, log *replies.Answers) Access {
	tree := a.search.Tree()
	access := Access{Task: &tree.Task, Player: a.Player, Log: log, Replies: e.replies, Policy: e.Policy, Observer: a.observer, Memory: a.memory}
	for n := range tree.Nodes() {
		access.tools = firstTools(&n.State)
		if access.tools != nil || n.State.Len() > 0 {
			break
		}
	}
	return access
}

// firstTools returns the tools of the first reply that a rollout has sampled for its task, or nil.
func firstTools(s *rollout.State) []rollout.ToolSchema {
	for t := range s.Turns() {
		if t.Tag == rollout.TagTask {
			return t.Tools
		}
	}
	return nil
}
