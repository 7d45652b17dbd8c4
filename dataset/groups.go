package dataset

import (
	"errors"
	"fmt"
	"iter"

	"focus/internal/text/figures"
	"focus/rollout"
)

// GroupLine has the main numbers of one group.
type GroupLine struct {
	// Task can be empty in older runs, if every rollout failed before its first turn.
	Task rollout.TaskID `json:"task_id"`
	Tree rollout.TreeID `json:"tree_id"`
	// Source and Draw are those of [TaskInfo].
	Source string `json:"source,omitempty"`
	Draw   int    `json:"draw,omitempty"`
	// Rewards has one entry for each rollout that is not a value probe. It is nil if the rollout
	// has no reward.
	Rewards []*float64 `json:"rewards"`
	// Apart has the positions in Rewards that a mean leaves out: hinted rollouts, and branches that are compared apart.
	Apart []int `json:"apart,omitempty"`
	// Lots has the rollouts that have met a lot of the search, by their positions in Rewards.
	Lots map[int]LotShare `json:"lots,omitempty"`
	// Failed counts the rollouts that the infrastructure ended.
	Failed int `json:"failed"`
	// Truncated counts the rollouts that a limit ended, or that have a cut reply.
	Truncated int `json:"truncated,omitempty"`
	// SampledTokens counts a shared turn once, and includes folds and value probes.
	SampledTokens int `json:"sampled_tokens"`
}

// LotShare says how a rollout that has met a lot counts in the means of its group.
type LotShare struct {
	// Reward is [Info].EstimatedReward.
	Reward float64 `json:"estimated_reward"`
	// Weight is the number of rollouts for which its success counts. It is 0 for a stopped path.
	Weight float64 `json:"weight"`
}

// Groups iterates over the groups of all shards in the manifest except the first skip ones, file by
// file. It stops after an error. To follow a run, call [Read] again and skip the shards that you have
// seen. skip also counts the shards that were deleted, and their groups are left out.
func (r *Run) Groups(skip int) iter.Seq2[*GroupLine, error] {
	return func(yield func(*GroupLine, error) bool) {
		g, lost := newGroupLines(), -1
		for _, s := range r.Manifest.Shards[min(max(0, skip-r.Manifest.Deleted), len(r.Manifest.Shards)):] {
			t, pair, _ := s.parse()
			if t == tableSamples {
				for row, err := range rowsIn(r, t, s, r.readSamples) {
					if errors.Is(err, ErrDeleted) {
						lost = pair
						break
					}
					if err != nil {
						yield(nil, fmt.Errorf("read groups: %w", err))
						return
					}
					g.sample(row)
				}
				continue
			}
			for row, err := range rowsIn(r, tableNodes, s, readNodes) {
				if lost == pair || errors.Is(err, ErrDeleted) {
					g = newGroupLines()
					break
				}
				if err != nil {
					yield(nil, fmt.Errorf("read groups: %w", err))
					return
				}
				g.node(row)
			}
			// The nodes of a group come after its samples, so these groups are complete.
			notes := readNotes[unplayed](r, unplayedDir, pair)
			for _, line := range g.lines {
				if u, ok := notes[line.Tree]; ok {
					line.Task, line.Source, line.Draw = u.Task, u.Source, u.Draw
				}
				if !yield(line, nil) {
					return
				}
			}
			g = newGroupLines()
		}
	}
}

// groupLines are the groups of one pair of shards while their rows are read.
type groupLines struct {
	lines []*GroupLine
	trees map[rollout.TreeID]*GroupLine
	// failed has the ends of failed rollouts with rows.
	failed map[end]bool
}

func newGroupLines() *groupLines {
	return &groupLines{trees: map[rollout.TreeID]*GroupLine{}, failed: map[end]bool{}}
}

func (g *groupLines) line(tree rollout.TreeID) *GroupLine {
	l := g.trees[tree]
	if l == nil {
		l = &GroupLine{Tree: tree, Rewards: []*float64{}}
		g.trees[tree], g.lines = l, append(g.lines, l)
	}
	return l
}

func (g *groupLines) sample(s *Sample) {
	l, failed := g.line(s.TreeID), !s.StopReason.Scored()
	l.Task, l.Source, l.Draw = s.TaskID, s.Info.Task.Source, s.Info.Task.Draw
	if failed && len(s.Branch) > 0 {
		g.failed[end{s.TreeID, s.Branch[len(s.Branch)-1]}] = true
	}
	if s.Kind == KindProbe || !s.IsLastRow {
		return
	}
	if role := s.role(); role != figures.Counted && role != figures.Unscored {
		l.Apart = append(l.Apart, len(l.Rewards))
	}
	if estimated := s.Info.EstimatedReward; estimated != nil {
		if l.Lots == nil {
			l.Lots = map[int]LotShare{}
		}
		l.Lots[len(l.Rewards)] = LotShare{*estimated, float64(oneIf(s.StopReason != rollout.StopLot)) + s.standsFor()}
	}
	l.Rewards = append(l.Rewards, s.RolloutReward())
	l.Truncated += oneIf(s.Truncated)
	if failed {
		l.Failed++
	}
}

func (g *groupLines) node(n *Node) {
	l := g.line(n.Tree)
	l.SampledTokens += int(n.Tokens)
	if failedStatus(n.Status) && !g.failed[end{n.Tree, n.Node}] {
		// A rollout that failed before its first turn has no row.
		l.Rewards, l.Failed = append(l.Rewards, nil), l.Failed+1
	}
}
