package job

import (
	"errors"
	"slices"
)

// closers has the functions that close what a job has opened. The zero value is empty.
type closers struct{ all []func() error }

// add adds a function that is called before all those that were added earlier. The function may be nil.
func (c *closers) add(end func() error) { c.all = append(c.all, end) }

// addForLast adds a function that is called after all others.
func (c *closers) addForLast(end func() error) { c.all = slices.Insert(c.all, 0, end) }

// close calls all functions, also after one has failed, and joins their errors.
func (c *closers) close() (err error) {
	for _, end := range slices.Backward(c.all) {
		if end != nil {
			err = errors.Join(err, end())
		}
	}
	return err
}
