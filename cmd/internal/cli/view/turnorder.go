package view

import (
	"cmp"
	"slices"

	"focus/dataset"
)

// isUntrainedFold reports whether a row has notes that are not trained. The files have such rows first in their
// rollout, and the pages show them where they were sampled.
func isUntrainedFold(s *dataset.Sample) bool { return s.Unused() && isFold(s) }

// isFold reports whether a row has only turns of a fold. Its kind does not say so in a probe.
func isFold(s *dataset.Sample) bool { return len(s.Info.Turns) > 0 && s.Info.Turns[0].Fold != nil }

// compareTurns orders two turns of a rollout by time. A node has a higher number than its parent.
func compareTurns(a, b dataset.TurnInfo) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Turn, b.Turn))
}

// hasMovedFolds reports whether the rows may lack the order of time. Side questions stand first too, if they are trained.
func hasMovedFolds(rows []*dataset.Sample) bool {
	return slices.ContainsFunc(rows, func(s *dataset.Sample) bool { return isUntrainedFold(s) || s.Row == 0 && isFold(s) })
}

// inPageOrder returns the rows of a rollout with each fold at its place.
func inPageOrder(rows []*dataset.Sample) []*dataset.Sample {
	if !hasMovedFolds(rows) {
		return rows
	}
	return slices.SortedFunc(slices.Values(rows), func(a, b *dataset.Sample) int { return compareTurns(a.Info.Turns[0], b.Info.Turns[0]) })
}

// turnNumbers returns the number of each turn of a rollout on its page. A question can lie between two turns
// of one row.
func turnNumbers(rows []*dataset.Sample) map[turnPlace]int {
	var turns []dataset.TurnInfo
	for _, s := range rows {
		turns = append(turns, s.Info.Turns...)
	}
	if hasMovedFolds(rows) {
		slices.SortFunc(turns, compareTurns)
	}
	numbers := map[turnPlace]int{}
	for i, t := range turns {
		numbers[turnPlace{t.Node, t.Turn}] = int(rows[0].GivenTurns) + i + 1
	}
	return numbers
}
