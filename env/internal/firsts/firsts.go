// Package firsts keeps the first error of each kind, so that a common error does not hide a rare one.
package firsts

import (
	"slices"
	"sync"
)

// maxKinds is the most kinds of errors that are kept. It limits the warnings of a job, because the model can cause any
// number of kinds.
const maxKinds = 12

// Errors has the text of the first error of each kind. It is safe for concurrent use. The zero value is empty.
type Errors struct {
	mu           sync.Mutex
	kinds, texts []string
}

// Add keeps the text of an error if its kind is new, and reports whether it did.
func (e *Errors) Add(kind, text string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.kinds) == maxKinds || slices.Contains(e.kinds, kind) {
		return false
	}
	e.kinds = append(e.kinds, kind)
	e.texts = append(e.texts, text)
	return true
}

// Texts returns the texts of the kept errors, in the order in which they came.
func (e *Errors) Texts() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.texts)
}
