package rundir

import (
	"encoding/json"
	"fmt"

	"focus/dataset"
	"focus/internal/batch/tally"
)

// Written describes the groups in the files.
type Written struct {
	// Groups and Rows are the numbers of groups and rows.
	Groups int `json:"groups"`
	Rows   int `json:"rows"`
	// Trainable counts the tokens that a trainer learns from. Those of rollouts without a reward
	// are not counted.
	Trainable int64 `json:"trainable_tokens"`
	// Flat counts the groups from which a trainer learns nothing, because all their rollouts
	// have the same reward, or none.
	Flat int `json:"groups_without_signal"`
}

// Counts counts all groups in the files. The manifest has it, so that a resumed run goes on
// counting.
type Counts struct {
	tally.Tally
	Written
}

// with returns the counts with one more group. It does not change w.
func (w Counts) with(rows dataset.Rows, count tally.Tally) Counts {
	out := Counts{Written: w.Written}
	out.Add(&w.Tally)
	out.Add(&count)
	out.Groups, out.Rows = out.Groups+1, out.Rows+len(rows.Samples)
	trainable, flat := learnable(rows.Samples)
	out.Trainable += trainable
	if flat {
		out.Flat++
	}
	return out
}

// learnable counts the tokens of a group from which a trainer can learn. The group is flat if all
// its rollouts have the same reward. A row without advantages, such as that of a rollout without a
// reward, teaches nothing.
func learnable(group []*dataset.Sample) (tokens int64, flat bool) {
	flat = true
	for _, s := range group {
		// The rows of a chat API or a script are never trainable, but their rewards can differ. The summary
		// must not say that they are all the same. Nor must it if untrained sub-agents have played the whole group.
		isUntrainedFold := s.Kind == dataset.KindFold && s.Unused()
		if (s.Info.Invalid == dataset.InvalidInexact || isUntrainedFold) && s.Reward != nil {
			flat = flat && s.Info.ZeroSpread
		}
		if !s.Valid || s.Advantages == nil {
			continue
		}
		flat = flat && s.Info.ZeroSpread
		for _, m := range s.LossMask {
			tokens += int64(m)
		}
	}
	return tokens, flat
}

// ReadCounts reads the counts in a manifest. Manifests of older versions have none.
func ReadCounts(counts json.RawMessage) (w Counts, err error) {
	if len(counts) == 0 {
		return w, nil
	}
	if err := json.Unmarshal(counts, &w); err != nil {
		return w, fmt.Errorf("read the counts in %s: %w", dataset.ManifestName, err)
	}
	return w, nil
}

// Listed counts the groups that the manifest lists. After an error in writing, others may be lost.
func Listed(dir string) Written {
	run, err := dataset.Read(dir)
	if err != nil {
		return Written{}
	}
	all, _ := ReadCounts(run.Manifest.Counts)
	return all.Written
}
