package view

import (
	"slices"
	"sync"

	"focus/dataset"
)

// hiding returns the part without the trees that hidden marks. All indexes stay as they are.
func (p *packed) hiding(hidden []bool) *packed {
	out := *p
	out.hidden = hidden
	return &out
}

func (p *packed) isHidden(tree int32) bool { return p.hidden != nil && p.hidden[tree] }

// isAllHidden reports whether the part has nothing to show, so that it need not be unpacked.
func (p *packed) isAllHidden() bool { return p.hidden != nil && !slices.Contains(p.hidden, false) }

// opposite returns the part with only the trees that p hides.
func (p *packed) opposite() *packed {
	hidden := make([]bool, len(p.head.Trees))
	for i := range hidden {
		hidden[i] = !p.isHidden(int32(i))
	}
	return p.hiding(hidden)
}

// showing returns p or its opposite, whichever has the tree. A hidden rollout still has its page.
func (p *packed) showing(tree int32) *packed {
	if p.isHidden(tree) {
		return p.opposite()
	}
	return p
}

// visible returns the part without its hidden trees, for sums. Its indexes differ from those of p.
func (p *packed) visible() *dataset.Part {
	if p.hidden == nil {
		return p.whole()
	}
	out := *p.head
	out.Trees = nil
	treeAt := make([]int32, len(p.head.Trees))
	for i, t := range p.head.Trees {
		if !p.hidden[i] {
			treeAt[i] = int32(len(out.Trees))
			out.Trees = append(out.Trees, t)
		}
	}
	rolloutAt := map[int32]int32{}
	for i, e := range p.entries() {
		rolloutAt[int32(i)] = int32(len(out.Rollouts))
		e.Tree = treeAt[e.Tree]
		out.Rollouts = append(out.Rollouts, *e)
	}
	out.Mistakes = mistakesOfRollouts(p.head.Mistakes, rolloutAt)
	return &out
}

// mistakesOfRollouts returns the mistakes of some rollouts. newAt has the new index of each.
func mistakesOfRollouts(all map[dataset.Mistake]dataset.MistakeTurns, newAt map[int32]int32) map[dataset.Mistake]dataset.MistakeTurns {
	out := map[dataset.Mistake]dataset.MistakeTurns{}
	for m, old := range all {
		var now dataset.MistakeTurns
		turns := map[int32]bool{}
		for _, holder := range old.Holders {
			if at, stays := newAt[holder[1]]; stays {
				turns[holder[0]] = true
				now.Holders = append(now.Holders, [2]int32{holder[0], at})
			}
		}
		if len(turns) > 0 {
			now.Turns = len(turns)
			out[m] = now
		}
	}
	return out
}

// forQuery returns the snapshot whose rollouts a query is about. Only is:rolled-back is about the undone ones.
func (s *snapshot) forQuery(query string) *snapshot {
	if q, err := dataset.ParseTrainingQuery(query, nil); err != nil || !q.RolledBack {
		return s
	}
	out := *s
	out.kept = s
	out.Parts = make([]*packed, len(s.Parts))
	for i, p := range s.Parts {
		out.Parts[i] = p.opposite()
	}
	return &out
}

// counted returns the snapshot with the rollouts that the figures count.
func (s *snapshot) counted() *snapshot {
	if s.kept != nil {
		return s.kept
	}
	return s
}

// only returns the snapshot with the trees that keep selects.
func (s *snapshot) only(keep func(*dataset.TreeEntry) bool) *snapshot {
	out := *s
	out.Parts = make([]*packed, len(s.Parts))
	for i, p := range s.Parts {
		hidden := make([]bool, len(p.head.Trees))
		for tree := range hidden {
			hidden[tree] = !keep(&p.head.Trees[tree])
		}
		out.Parts[i] = p.hiding(hidden)
		for _, n := range p.numbers {
			if hidden[n.tree] {
				out.foreign++
			}
		}
	}
	out.facts = sync.OnceValue(func() facts { return factsOf(out.Parts) })
	return &out
}
