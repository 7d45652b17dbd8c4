package view

import (
	"slices"
	"strings"

	"focus/dataset"
	"focus/rollout"
)

// addTag ends each id of the part with the tag of its run. The many ids of rollouts get it only when they are read.
func (p *packed) addTag(tag string) {
	p.tag = tag
	if tag == "" {
		return
	}
	for i := range p.head.Trees {
		p.head.Trees[i].ID += rollout.TreeID(tag)
	}
}

func (p *packed) tagged(id rollout.RolloutID) rollout.RolloutID {
	if id == "" {
		return ""
	}
	return id + rollout.RolloutID(p.tag)
}

// stored returns an id of the part as its files have it.
func (p *packed) stored(id string) string { return strings.TrimSuffix(id, p.tag) }

// files returns the run that has the part, and the part with the ids of its trees as that run knows them.
func (p *packed) files() (*dataset.Run, *dataset.Part) {
	part := p.whole()
	if p.tag != "" {
		part.Trees = slices.Clone(part.Trees)
		for i, t := range part.Trees {
			part.Trees[i].ID = rollout.TreeID(p.stored(string(t.ID)))
		}
	}
	return p.folder.rows.Load(), part
}

// withTags gives rows the ids that the pages use.
func (p *packed) withTags(rows []*dataset.Sample) []*dataset.Sample {
	for _, s := range rows {
		s.RolloutID = p.tagged(s.RolloutID)
		s.TreeID += rollout.TreeID(p.tag)
	}
	return rows
}

// storedRows returns the rows of the rollout as its files have them.
func (p place) storedRows() ([]*dataset.Sample, error) {
	run, part := p.part.files()
	return run.Rows(part, p.at)
}

// rows returns the rows of the rollout.
func (p place) rows() ([]*dataset.Sample, error) {
	rows, err := p.storedRows()
	return p.part.withTags(rows), err
}

// treeRows returns the rows of all rollouts of a tree.
func (p *packed) treeRows(tree int) ([]*dataset.Sample, error) {
	run, part := p.files()
	rows, err := run.TreeRows(part, tree)
	return p.withTags(rows), err
}

// treeView returns a tree and the rows of its rollouts.
func (p *packed) treeView(tree int) (*dataset.TreeView, []*dataset.Sample, error) {
	run, part := p.files()
	view, rows, err := run.TreeAt(part, tree)
	if err != nil {
		return nil, nil, err
	}
	view.Tree = p.head.Trees[tree].ID
	for _, n := range view.Nodes {
		n.Rollout = p.tagged(n.Rollout)
	}
	return view, p.withTags(rows), nil
}
