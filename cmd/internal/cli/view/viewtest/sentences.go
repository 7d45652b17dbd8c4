package viewtest

import (
	"fmt"

	"focus/dataset"
	"focus/rollout"
)

// Sentences grows a tree of one reply, with a segment on each edge.
type Sentences struct{ *dataset.Tree }

// SentenceRun returns a run of one tree, which grow makes from its root, node 0.
func SentenceRun(id string, grow func(Sentences)) Run {
	return Run{ID: id, Tasks: 1, Edit: func(_ int, t *dataset.Tree) { grow(Sentences{t}) }}
}

// Say adds a segment, and returns its node.
func (t Sentences) Say(parent int32, text string) int32 {
	question := rollout.User("How many?")
	s := rollout.NewState(t.Task, []rollout.Message{question}, nil, nil)
	prefix := render(rollout.Tokens{}, question)
	if parent > 0 {
		s = t.Nodes[parent].State
		prefix = s.Last().Context
	}
	t.Nodes = append(t.Nodes, dataset.Checkpoint{Parent: parent, State: s.WithTurn(turn(prefix, text, 0))})
	return int32(len(t.Nodes) - 1)
}

// End adds the last segment of a rollout, and returns its node. The id of the rollout is "node-N".
func (t Sentences) End(parent int32, text string, reward float64) int32 {
	n := t.Say(parent, text)
	end := &t.Nodes[n]
	end.State.Last().Transition = &rollout.Transition{Action: rollout.Text{Content: text}, Done: true, Stop: rollout.StopAnswered, Outcome: &reward}
	end.Rollout = rollout.RolloutID(fmt.Sprint("node-", n))
	return n
}

// Probe adds n probes, of which some have the reward 1 and the others 0.
func (t Sentences) Probe(parent int32, n, successes int) {
	for i := range n {
		reward := 0.0
		if i < successes {
			reward = 1
		}
		end := t.End(parent, fmt.Sprint("probe ", i), reward)
		t.Nodes[end].Probe = true
	}
}
