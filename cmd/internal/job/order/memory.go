package order

import (
	"maps"
	"slices"
	"strconv"

	"focus/rollout"
)

// Place names a task in all epochs.
type Place struct{ Source, Row int }

// Place returns the task of a pick.
func (p Pick) Place() Place { return Place{p.Source, p.Row} }

// Memory lets tasks without spread rest for some epochs. It has an entry for each task whose last group
// had none. What it says of a task depends only on the seed and the groups of that task.
type Memory struct {
	order   *Order
	streaks map[Place]streak
}

// streak counts the groups without spread in a row. epoch is that of the last one.
type streak struct{ epoch, groups int }

// Memory returns an empty memory of the tasks of this order.
func (o *Order) Memory() *Memory { return &Memory{o, map[Place]streak{}} }

// Remembers reports whether the tasks of any source may rest.
func (o *Order) Remembers() bool {
	return slices.ContainsFunc(o.sources, func(s Source) bool { return s.MaxRest > 0 })
}

// Outcome is what a group says about its task.
type Outcome struct {
	// Scored counts the rollouts that can be compared, and Flat says that they have the same return.
	Scored int
	Flat   bool
}

// Learn takes the outcome of a pick. It ignores one with nothing to compare, and one that is not newer
// than what it knows.
func (m *Memory) Learn(p Pick, o Outcome) {
	old, known := m.streaks[p.Place()]
	switch {
	case m.order.sources[p.Source].MaxRest == 0:
		// The tasks of this source never rest.
	case o.Scored < 2:
		// A single reward is always equal to itself, also if the task is a good one whose other rollouts have failed.
	case known && p.Epoch <= old.epoch:
		// The pick came twice, for example because its batch was lost. It must not make the rest longer.
	case o.Flat:
		m.streaks[p.Place()] = streak{p.Epoch, old.groups + 1}
	default:
		delete(m.streaks, p.Place())
	}
}

// Rests reports whether a pick is left out. After k groups without spread the longest rest is 3^k epochs,
// or MaxRest if that is less. The rest is drawn from the upper half, so that tasks do not return together.
func (m *Memory) Rests(p Pick) bool {
	s, known := m.streaks[p.Place()]
	if !known {
		return false
	}
	from, longest := m.order.sources[p.Source], 1
	for k := 0; k < s.groups && longest < from.MaxRest; k++ {
		longest *= 3
	}
	longest = min(longest, from.MaxRest)
	draw := uint64(rollout.DeriveSeed("rest", m.order.seed, from.Name, strconv.Itoa(p.Row), strconv.Itoa(s.epoch)))
	// After two groups without spread, longest is 9 and the task rests for 5 to 9 epochs.
	rest := longest - int(draw%uint64(longest/2+1))
	return p.Epoch-s.epoch <= rest
}

// Len returns the number of tasks whose last group had no spread.
func (m *Memory) Len() int { return len(m.streaks) }

// Clone returns a copy that learns on its own.
func (m *Memory) Clone() *Memory { return &Memory{m.order, maps.Clone(m.streaks)} }

// Entries returns source, row, last epoch and number of groups in a row of each task without spread, sorted.
func (m *Memory) Entries() (all [][4]int) {
	for at, s := range m.streaks {
		all = append(all, [4]int{at.Source, at.Row, s.epoch, s.groups})
	}
	slices.SortFunc(all, func(a, b [4]int) int { return slices.Compare(a[:], b[:]) })
	return all
}

// Load adds one of [Memory.Entries]. It returns false if the order has not given such a pick yet.
func (m *Memory) Load(e [4]int) bool {
	o := m.order
	source := e[0]
	row := e[1]
	epoch := e[2]
	if slices.Min(e[:]) < 0 || source >= len(o.sources) {
		return false
	}
	rows := o.sources[source].Rows
	if row >= rows || epoch > o.given[source]/rows {
		return false
	}
	if o.sources[source].MaxRest > 0 {
		m.streaks[Place{source, row}] = streak{epoch, e[3]}
	}
	return true
}
