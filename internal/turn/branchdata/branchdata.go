// Package branchdata keeps the values that focus itself needs in the context data of a rollout. A value is found by its
// type, so each needs a named type of its own. Branches share the value of their checkpoint, so it must never change.
package branchdata

import (
	"reflect"

	"focus/rollout"
)

// Key returns the key of the value of type T, as the Data of a compaction's result needs it.
func Key[T any]() string { return reflect.TypeFor[T]().String() }

// Get returns the value of type T, or the zero value.
func Get[T any](s *rollout.State) T {
	value, _ := s.ContextData(Key[T]()).(T)
	return value
}

// With returns s with another value of type T.
func With[T any](s *rollout.State, value T) rollout.State {
	return s.WithContextData(Key[T](), value)
}

// position is the place in its list of the context manager that is given a state.
type position int

// AtPosition returns the state for a context manager, which knows its own rewrites by its position in the list.
func AtPosition(s *rollout.State, at int) rollout.State {
	if at == 0 {
		return *s
	}
	return With(s, position(at))
}

// Position returns the position that [AtPosition] has set, or 0.
func Position(s *rollout.State) int { return int(Get[position](s)) }
