// Package shared has the numbers that the searches of all tasks share, and says which of them a group sees. It does no
// I/O.
//
// Invariants:
//
//  1. [Values] never change, so a group keeps what it has seen at its start, also if it is tried again.
//  2. A group only lists its additions. They are applied in the order of the groups, not in the order of their ends.
//  3. In a batch job, what a group sees depends only on its position in the order of tasks ([Lagged]).
package shared

import (
	"fmt"
	"maps"
	"math"
	"unicode/utf8"

	"focus/dataset"
)

// These limits bound what each group is sent, and what it stores. python/focus_worker/methods/search_memory.py has them
// too.
const (
	maxNames     = 1024
	maxNameBytes = 128
	maxAdditions = 4096
	// maxAmount is so small that no sum of amounts overflows.
	maxAmount = 1e20
)

// Values has the shared numbers by their names. A missing name has the value 0.
type Values map[string]float64

// With returns the values after some additions.
func (v Values) With(additions []dataset.SharedAddition) Values {
	if len(additions) == 0 {
		return v
	}
	after := make(Values, len(v))
	maps.Copy(after, v)
	for _, a := range additions {
		// The conversion rounds the product. Without it, some processors would round only the sum, and get other bits.
		after[a.Name] = float64(a.Keep*after[a.Name]) + a.Amount
	}
	return after
}

// Additions collects the additions of one group that sees the values Seen.
type Additions struct {
	Seen Values
	List []dataset.SharedAddition
	// newNames has the names in List that Seen lacks.
	newNames map[string]bool
}

// Add appends an addition to the list, or says why it is refused.
func (l *Additions) Add(a dataset.SharedAddition) error {
	_, isSeen := l.Seen[a.Name]
	isNew := !isSeen && !l.newNames[a.Name]
	switch {
	case len(a.Name) > maxNameBytes || !utf8.ValidString(a.Name):
		return fmt.Errorf("the name is %.40q, and must be a text of at most %d bytes", a.Name, maxNameBytes)
	case !(math.Abs(a.Amount) <= maxAmount):
		return fmt.Errorf("amount is %v, and must be a finite number within ±%g", a.Amount, maxAmount)
	case !(a.Keep >= 0 && a.Keep <= 1):
		return fmt.Errorf("keep is %v, and must be from 0 to 1", a.Keep)
	case len(l.List) == maxAdditions:
		return fmt.Errorf("one search may add %d times: sum the amounts first", maxAdditions)
	case isNew && len(l.Seen)+len(l.newNames) >= maxNames:
		return fmt.Errorf("%q is a new name, and there are already %d: keep the data of a task in its state", a.Name, maxNames)
	}
	if isNew {
		if l.newNames == nil {
			l.newNames = map[string]bool{}
		}
		l.newNames[a.Name] = true
	}
	l.List = append(l.List, a)
	return nil
}
