package dataset

import (
	"fmt"

	"focus/internal/turn/outline"
	"focus/rollout"
)

// Build turns a tree into rows. The same tree always gives the same rows. If
// rollouts share a turn, the first valid row with this turn owns it. Rollouts
// are in depth-first order.
func Build(t Tree) (Rows, error) {
	out, err := t.build()
	if err != nil {
		return Rows{}, fmt.Errorf("build rows of group %s, tree %s: %w", t.Group, t.ID, err)
	}
	return out, nil
}

func (t Tree) build() (Rows, error) {
	out := Rows{memory: spareColumns.Get().(*columns), files: pictureFiles{}, prefixes: map[*Sample]fingerprint{}}
	edges, places, err := t.edges()
	if err != nil {
		return out, err
	}
	task, err := taskInfo(t.Task)
	if err != nil {
		return out, err
	}
	tools := &toolColumn{}
	severalNames := hasSeveralNames(edges)
	owned := map[*rollout.Turn]bool{}
	outlines := outline.Writer{Text: t.Text}
	taskRow := storedColumns(&t.Task)
	for _, branch := range t.rollouts() {
		r := &rolloutRows{Tree: t, task: task, tools: tools, branch: branch, end: t.Nodes[branch[len(branch)-1]], places: places}
		r.severalNames = severalNames
		r.memory = out.memory
		r.files = out.files
		r.prefixes = out.prefixes
		r.start, r.kept = t.rewoundTo(branch)
		rows, err := r.build()
		if err == nil && len(rows) > 0 {
			err = r.noteOutline(rows, &outlines, taskRow)
			taskRow = nil
		}
		if err != nil {
			return out, fmt.Errorf("rollout %s: %w", r.end.Rollout, err)
		}
		r.own(rows, owned)
		noteRewrites(rows, &r.end.State)
		for _, row := range rows {
			out.Samples = append(out.Samples, row.Sample)
		}
	}
	trained := trainedRollouts(out.Samples)
	for _, s := range out.Samples {
		s.TrainedRollouts = trained
	}
	out.Nodes, out.unplayed = t.nodeRows(edges, &out.memory.ids, out.files), t.unplayed()
	return out, nil
}

// trainedRollouts counts the rollouts of a tree that have advantages in valid rows.
func trainedRollouts(samples []*Sample) int32 {
	trained := map[rollout.RolloutID]bool{}
	for _, s := range samples {
		if s.Valid && s.Advantages != nil {
			trained[s.RolloutID] = true
		}
	}
	return int32(len(trained))
}

// own sets the loss mask of each turn in the first valid row that has it.
func (r *rolloutRows) own(rows []builtRow, owned map[*rollout.Turn]bool) {
	for _, row := range rows {
		if !row.Valid {
			continue
		}
		for i, turn := range row.turns {
			if owned[turn] || r.places[turn].node < r.start { // a parent has a lower number
				continue
			}
			// With only the advantage 0, a masked turn would still count in a KL term and in a mean over tokens.
			if p := r.places[turn]; r.Nodes[p.node].creditOf(turn).masks(p.index) {
				continue
			}
			owned[turn] = true
			at := row.Info.Turns[i]
			setAll(row.LossMask[at.At:at.At+at.N], 1)
		}
	}
}
