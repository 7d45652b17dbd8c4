package view

import (
	"iter"
	"slices"

	"focus/dataset"
	"focus/rollout"
)

// packed is a [dataset.Part] as the viewer keeps it. A long run has millions of rollouts, and a [dataset.Entry] is
// large and full of pointers, which the garbage collector must follow. So the numbers of a rollout stand apart, and
// what rollouts have in common is kept once.
type packed struct {
	// head is the part without its rollouts.
	head *dataset.Part
	// ids are as the files have them, without the tag.
	ids     []rollout.RolloutID
	numbers []numbers
	// rests are the different entries that remain without their ids and numbers.
	rests []dataset.Entry
	texts []entryTexts
	// folder has its files, and tag is that of [member].
	folder *folder
	tag    string
	// hidden marks the trees that tables and figures leave out. It is nil if there are none.
	hidden []bool
}

// numbers has the fields of a [dataset.Entry] that differ from rollout to rollout.
type numbers struct {
	seconds                 rollout.Seconds
	reward                  float64
	micros                  int64
	advantage               float32
	tree, node              int32
	turns, folds, toolCalls int32
	tokens, length          int32
	// These are indexes of [packed].texts and of [packed].rests.
	texts, rest int32
}

// entryTexts are the texts of a [dataset.Entry] that differ too often to be a part of its rest.
type entryTexts struct{ errors, tools, mistakes, versions string }

// distinct gives each different value an index.
type distinct[T comparable] struct {
	values []T
	index  map[T]int32
}

func (d *distinct[T]) of(v T) int32 {
	at, known := d.index[v]
	if !known {
		at = int32(len(d.values))
		d.index[v] = at
		d.values = append(d.values, v)
	}
	return at
}

// taken returns a field, and leaves it zero.
func taken[T any](field *T) T {
	var zero T
	v := *field
	*field = zero
	return v
}

func pack(p *dataset.Part) *packed {
	head := *p
	head.Rollouts = nil
	head.Trees = slices.Clone(p.Trees) // without the room for more
	out := &packed{head: &head, ids: make([]rollout.RolloutID, len(p.Rollouts)), numbers: make([]numbers, len(p.Rollouts))}
	rests := distinct[dataset.Entry]{index: map[dataset.Entry]int32{}}
	texts := distinct[entryTexts]{index: map[entryTexts]int32{}}
	for i, e := range p.Rollouts {
		out.ids[i] = taken(&e.ID)
		out.numbers[i] = numbers{
			seconds: taken(&e.Seconds), reward: taken(&e.Reward), micros: taken(&e.Micros), advantage: taken(&e.Advantage),
			tree: taken(&e.Tree), node: taken(&e.Node),
			turns: taken(&e.Turns), folds: taken(&e.Folds), toolCalls: taken(&e.ToolCalls),
			tokens: taken(&e.Tokens), length: taken(&e.Length),
			texts: texts.of(entryTexts{taken(&e.Errors), taken(&e.Tools), taken(&e.Mistakes), taken(&e.Versions)}),
		}
		out.numbers[i].rest = rests.of(e)
	}
	out.rests, out.texts = rests.values, texts.values
	return out
}

// unpack sets e to the entry of rollout i.
func (p *packed) unpack(i int, e *dataset.Entry) {
	n := &p.numbers[i]
	*e = p.rests[n.rest]
	e.ID = p.tagged(p.ids[i])
	e.Seconds, e.Micros = n.seconds, n.micros
	e.Reward, e.Advantage = n.reward, n.advantage
	e.Tree, e.Node = n.tree, n.node
	e.Turns, e.Folds = n.turns, n.folds
	e.ToolCalls = n.toolCalls
	e.Tokens, e.Length = n.tokens, n.length
	texts := &p.texts[n.texts]
	e.Errors, e.Tools = texts.errors, texts.tools
	e.Mistakes, e.Versions = texts.mistakes, texts.versions
}

// whole returns the part that was packed, also with its hidden trees. Nothing should keep it after its page.
func (p *packed) whole() *dataset.Part {
	out := *p.head
	out.Rollouts = make([]dataset.Entry, len(p.ids))
	for i := range out.Rollouts {
		p.unpack(i, &out.Rollouts[i])
	}
	return &out
}

// entries iterates over the rollouts that are not hidden. Each one overwrites the entry of the one before.
func (p *packed) entries() iter.Seq2[int, *dataset.Entry] {
	return func(yield func(int, *dataset.Entry) bool) {
		var e dataset.Entry
		for i := range p.ids {
			if p.isHidden(p.numbers[i].tree) {
				continue
			}
			p.unpack(i, &e)
			if !yield(i, &e) {
				return
			}
		}
	}
}

// place is a rollout of a snapshot.
type place struct {
	part *packed
	at   int
}

func (p place) entry() *dataset.Entry {
	var e dataset.Entry
	p.part.unpack(p.at, &e)
	return &e
}

func (p place) id() string               { return string(p.part.tagged(p.part.ids[p.at])) }
func (p place) tree() *dataset.TreeEntry { return &p.part.head.Trees[p.part.numbers[p.at].tree] }

// group is a line of the table of tasks. Its Part is nil, and its Members are indexes of part.
type group struct {
	dataset.TaskLine
	part *packed
}

// groupsOf is [dataset.Tasks], and unpacks one part at a time.
func groupsOf(parts []*packed, q dataset.Query) iter.Seq[group] {
	return func(yield func(group) bool) {
		for _, p := range parts {
			for _, line := range p.tasks(q) {
				line.Part = nil
				if !yield(group{line, p}) {
					return
				}
			}
		}
	}
}

func (p *packed) tasks(q dataset.Query) []dataset.TaskLine {
	if p.isAllHidden() {
		return nil
	}
	lines := dataset.Tasks([]*dataset.Part{p.whole()}, q)
	if p.hidden == nil {
		return lines
	}
	hidden := map[rollout.TreeID]bool{}
	for i, t := range p.head.Trees {
		hidden[t.ID] = p.hidden[i]
	}
	return slices.DeleteFunc(lines, func(l dataset.TaskLine) bool { return hidden[l.Tree] })
}
