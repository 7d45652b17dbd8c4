package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"focus/dataset"
	"focus/rollout"
)

// blockRollouts is how many neighbours in a file are searched together. It is about what a record batch holds.
const blockRollouts = 1024

// answer says whether a rollout has the phrases and the lost facts that a query asks for.
type answer uint8

const (
	notSearched answer = iota
	lacks
	has
)

// finder answers the part of a query that needs the rows of the rollouts. It serves one request.
type finder struct {
	*asked
	q     dataset.Query
	known *answers
	// selects says which rollouts are searched.
	selects func(dataset.Query, *dataset.Part, *dataset.Entry) bool
	// beforeReading is called before each block, and can end the search with an error.
	beforeReading func() error
	// read counts the rollouts that this finder has searched.
	read    int
	missing missingPhrases
}

func (s *Server) finderOf(a *asked, q dataset.Query) *finder {
	f := &finder{asked: a, q: q, selects: dataset.Query.Match, beforeReading: a.Context().Err}
	if needsRows(q) {
		f.known = s.searches.answersTo(fmt.Sprintf("%q %t %t", q.Phrases, q.Lost, a.tok != nil))
	}
	return f
}

// needsRows reports whether the index cannot answer a query.
func needsRows(q dataset.Query) bool { return len(q.Phrases) > 0 || q.Lost }

// finds reports whether a rollout that the terms of the query select also has what the rest asks for.
func (f *finder) finds(at place) (bool, error) {
	if !needsRows(f.q) {
		return true, nil
	}
	if at.id() == "" {
		return false, nil // it has no page
	}
	if f.known.of(at) == notSearched {
		if err := f.beforeReading(); err != nil {
			return false, err
		}
		if err := f.readBlock(at); err != nil {
			return false, err
		}
	}
	return f.known.of(at) == has, nil
}

// narrowed searches all rollouts that the terms select. It returns a query that matches only those that were found.
func (f *finder) narrowed() (dataset.Query, error) {
	type key struct {
		shard *dataset.Shard
		id    rollout.RolloutID
	}
	found := map[key]bool{}
	for _, p := range f.Parts {
		for i, e := range p.entries() {
			if !f.selects(f.q, p.head, e) {
				continue
			}
			ok, err := f.finds(place{p, i})
			if err != nil {
				return dataset.Query{}, err
			}
			if ok {
				found[key{p.head.Pair.Samples, e.ID}] = true
			}
		}
	}
	return f.q.And(func(p *dataset.Part, e *dataset.Entry) bool { return found[key{p.Pair.Samples, e.ID}] }), nil
}

// readBlock searches the block of a rollout. It holds the rows of one tree at a time.
func (f *finder) readBlock(at place) error {
	part := at.part
	wanted, members := f.blockOf(at)
	indexOf := map[rollout.RolloutID]int{}
	for _, i := range members {
		indexOf[part.tagged(part.ids[i])] = i
	}
	var tree searchedTree
	for rows, err := range part.folder.rows.Load().RowsOfEach(part.head, members) {
		if err := cmp.Or(err, f.Context().Err()); err != nil {
			return err
		}
		rows = part.withTags(rows)
		if len(tree.rows) > 0 && tree.rows[0][0].TreeID != rows[0].TreeID {
			f.searchTree(tree, wanted)
			tree = searchedTree{}
		}
		tree.places = append(tree.places, place{part, indexOf[rows[0].RolloutID]})
		tree.rows = append(tree.rows, rows)
	}
	f.searchTree(tree, wanted)
	return nil
}

// blockOf returns the rollouts near one that are still to be searched, and all members of their trees. A page takes the
// columns of the task and the notes of successes from the other members.
func (f *finder) blockOf(at place) (wanted map[int]bool, members []int) {
	wanted = map[int]bool{}
	trees := map[int32]bool{}
	var e dataset.Entry
	first := at.at / blockRollouts * blockRollouts
	for i := first; i < min(first+blockRollouts, len(at.part.ids)); i++ {
		at.part.unpack(i, &e)
		if e.ID != "" && f.selects(f.q, at.part.head, &e) && f.known.of(place{at.part, i}) == notSearched {
			wanted[i], trees[e.Tree] = true, true
		}
	}
	for i := range at.part.numbers {
		if trees[at.part.numbers[i].tree] {
			members = append(members, i)
		}
	}
	return wanted, members
}

// searchedTree has the rollouts of a tree, and the rows of each.
type searchedTree struct {
	places []place
	rows   [][]*dataset.Sample
}

func (f *finder) searchTree(tree searchedTree, wanted map[int]bool) {
	c := talk{why: f.WhyUntrained, tok: f.tok, colour: colourNone, differs: tokenPlace{-1, -1}, onlyTexts: true, withoutLost: !f.q.Lost}
	for i, at := range tree.places {
		if at.entry().Success() {
			c.successes = append(c.successes, tree.rows[i])
		}
	}
	columns := sync.OnceValue(func() *taskColumns { return columnsOf(f.Config, slices.Concat(tree.rows...), tree.rows[0]) })
	for i, at := range tree.places {
		if !wanted[at.at] {
			continue
		}
		result := lacks
		if f.pageHas(at, tree.rows[i], c, columns) {
			result = has
		}
		f.known.set(at, result)
		f.read++
	}
}

// pageHas builds the steps of a rollout as its page does, and looks for the phrases and the lost facts in them.
func (f *finder) pageHas(at place, rows []*dataset.Sample, c talk, columns func() *taskColumns) bool {
	f.missing.reset(f.q.Phrases)
	f.missing.lookAtID(at.id())
	take := texts(f.missing.lookIn)
	needsLost := f.q.Lost
	steps := c.steps(rows)
	for i := 0; i < len(steps) && (needsLost || len(f.missing.list) > 0); i++ {
		if len(f.missing.list) == 0 && steps[i].Info.Fold == nil {
			continue
		}
		st := completed(steps, i)
		needsLost = needsLost && st.lostWords() == ""
		take.ofStep(st, c.tok)
	}
	if len(f.missing.list) > 0 {
		f.missing.lookAtID(string(at.tree().Task))
		take(f.Label(at.tree()).Name)
		take.ofHead(columnOf(at, rows))
	}
	if len(f.missing.list) > 0 {
		take.ofColumns(columns())
	}
	return !needsLost && len(f.missing.list) == 0
}

// queryOf reads the query of a page.
func (s *snapshot) queryOf(text string) (dataset.Query, error) {
	q, err := dataset.ParseTrainingQuery(text, s.Training.Uses)
	if err != nil {
		return dataset.Query{}, err
	}
	if err := s.checkStops(q); err != nil {
		return dataset.Query{}, err
	}
	// A pasted id needs no search through the rows of the other rollouts, and also finds a probe.
	if at := slices.IndexFunc(q.Phrases, s.hasRolloutWithID); at >= 0 {
		return dataset.ParseTrainingQuery("id:"+dataset.Quoted(q.Phrases[at])+" "+text, s.Training.Uses)
	}
	return q, nil
}

// shownID is the length of an id in a table.
const shownID = 8

// hasRolloutWithID reports whether a phrase is the id of a rollout, at least as long as a table shows it.
func (s *snapshot) hasRolloutWithID(phrase string) bool {
	begins := func(id rollout.RolloutID) bool { return strings.HasPrefix(string(id), phrase) }
	return len(phrase) >= shownID && slices.ContainsFunc(s.Parts, func(p *packed) bool { return slices.ContainsFunc(p.ids, begins) })
}
