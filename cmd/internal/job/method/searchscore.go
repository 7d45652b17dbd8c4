package method

import (
	"context"
	"slices"

	"focus/internal/batch/engine"
	"focus/rollout"
	"focus/search"
)

// score is the [operation] for the calls of t.score.
func (p *planner) score(ctx context.Context, with engine.Access, requests []request) ([]any, search.Cost, error) {
	s := scores{function: p.function, with: with, isRehearsal: p.isRehearsal, known: p.knownMessages(), sampledAt: p.sampledAt}
	var cost search.Cost
	s.admit = admitScores(p.fits, &cost)
	answers, err := s.answer(ctx, requests)
	if err != nil {
		return nil, search.Cost{}, err
	}
	return answers, cost, nil
}

// admitScores returns an Admit function for [agent.Scorer] that refuses scores which do not fit the budget of a search.
// That function writes the cost of the scores into cost.
func admitScores(fits func(search.Cost) bool, cost *search.Cost) func(tokens int) error {
	return func(tokens int) error {
		cost.PromptTokens = tokens
		if !fits(*cost) {
			return errBudgetSpent
		}
		return nil
	}
}

// knownMessages returns the index of the messages of all nodes that the tree has so far.
func (p *planner) knownMessages() *knownMessages {
	for ; p.knownNodes < p.tree.Len(); p.knownNodes++ {
		p.known.unread = append(p.known.unread, &p.tree.Node(search.NodeID(p.knownNodes)).State)
	}
	return &p.known
}

// sampledAt returns the state of the node whose id is place[0], and the replies between that node and its parent.
func (p *planner) sampledAt(place []int) (*rollout.State, []*rollout.Turn) {
	n := p.tree.Node(search.NodeID(place[0]))
	turns, _ := p.tree.Edge(n.ID) // the search has checked the edge
	return &n.State, repliesIn(turns)
}

// repliesIn returns the turns that are replies of the main agent, without the notes of folds and the turns of other
// agents.
func repliesIn(turns []*rollout.Turn) []*rollout.Turn {
	return slices.DeleteFunc(slices.Clone(turns), func(t *rollout.Turn) bool { return !t.IsReply() })
}
