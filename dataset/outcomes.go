package dataset

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"focus/rollout"
)

// sealOutcomes writes the list of the outcomes of the pair that has just been closed, if it has any.
func (w *Writer) sealOutcomes(p Pair) error {
	if len(w.outcomes) == 0 {
		return nil
	}
	var lines []string
	for _, tree := range slices.Sorted(maps.Keys(w.outcomes)) {
		lines = append(lines, string(tree)+" "+string(w.outcomes[tree]))
	}
	clear(w.outcomes)
	return writeList(w.cfg, outcomesDir, p, lines)
}

// Outcomes returns [Rows].Outcome of each tree, and reads no shard. ok is false if the outcomes of a shard are missing
// or damaged. The caller must then compute them from the rows.
func (r *Run) Outcomes() (all map[rollout.TreeID]json.RawMessage, ok bool) {
	all = map[rollout.TreeID]json.RawMessage{}
	for _, p := range r.Manifest.Pairs() {
		lines, ok := readList(r.Dir, outcomesDir, p)
		if !ok {
			return nil, false
		}
		for _, line := range lines {
			tree, outcome, _ := strings.Cut(line, " ")
			all[rollout.TreeID(tree)] = json.RawMessage(outcome)
		}
	}
	return all, true
}
