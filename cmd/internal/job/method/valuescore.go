package method

import (
	"context"
	"slices"

	"focus/internal/batch/engine"
	"focus/rollout"
)

// estimateWithScores gets the values of a path from a value model that calls `score`. Each batch has only nodes of this
// path, because a score belongs to one task. The log has each call with its requests, so a resumed run charges the same
// tokens to the budget.
func (v *Value) estimateWithScores(ctx context.Context, with engine.Access, from *rollout.State, path []rollout.State) (values []*float64, _ error) {
	known := &knownMessages{unread: []*rollout.State{&path[len(path)-1]}}
	for batch := range slices.Chunk(path, v.batches.size) {
		var in valueInput
		var edges [][]*rollout.Turn
		for i := range batch {
			node, err := v.describe(from, &batch[i])
			if err != nil {
				return nil, err
			}
			turns, _ := batch[i].Edge(*from) // describe has checked the edge
			in.Nodes = append(in.Nodes, node)
			edges = append(edges, repliesIn(turns))
			from = &batch[i]
		}
		asks := &scores{function: v.function, with: with, known: known}
		asks.sampledAt = func(place []int) (*rollout.State, []*rollout.Turn) { return &batch[place[0]], edges[place[0]] }
		var got []*float64
		if err := v.score(ctx, asks, in, &scorerResult{Numbers: &got}); err != nil {
			return nil, err
		}
		values = append(values, got...)
	}
	return values, nil
}
