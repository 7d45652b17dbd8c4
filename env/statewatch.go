package env

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"focus/env/internal/fingerprint"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// changeWatch finds out whether the tools of a [ToolEnv] change a state in place. Branches share their state, so they
// would get each other's rewards.
//
// It reads a state only while no code of the user runs, because Go ends the program if a map is read while it is
// written. So it watches the state of the first call of each busy period, and compares when the last call has ended.
type changeWatch[S any] struct {
	isOn atomic.Bool

	mu      sync.Mutex
	running int
	// state is nil if no state is watched. before is its fingerprint.
	state  *S
	before uint64
}

// begin notes that a function of the user begins. state is what it gets, or nil. It reports whether end must follow.
func (w *changeWatch[S]) begin(state *S) bool {
	if !w.isOn.Load() {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running++
	if w.running == 1 && state != nil {
		sum, ok := fingerprint.Of(*state)
		if !ok {
			w.isOn.Store(false) // the states are too large to be read twice for each call
			return true
		}
		w.state = new(*state)
		w.before = sum
	}
	return true
}

// end notes that a function of the user has returned.
func (w *changeWatch[S]) end(warnings *notice.Channel) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	if w.running > 0 || w.state == nil {
		return
	}
	if after, _ := fingerprint.Of(*w.state); after != w.before {
		warnings.WarnAbout(notice.ToolState, "in place", fmt.Sprintf("a tool has changed its state, a %s, in place. The branches of a tree share that state, "+
			"so they get each other's rewards. Copy it before the change, with its maps and slices, and return the copy as Effect.State", reflect.TypeFor[S]()))
		w.isOn.Store(false)
	}
	w.state = nil
}

// open, answer and score call these functions of the user. Each may fill a cache that the watched state refers to.
func (e *ToolEnv[S]) open(ctx context.Context, task rollout.Task) (S, []rollout.Message, error) {
	if e.changes.begin(nil) {
		defer e.changes.end(&e.warnings)
	}
	return e.cfg.Open(ctx, task)
}

func (e *ToolEnv[S]) answer(state S, reply string) float64 {
	if e.changes.begin(nil) {
		defer e.changes.end(&e.warnings)
	}
	return e.cfg.Answer(state, reply)
}

func (e *ToolEnv[S]) score(state S) float64 {
	if e.changes.begin(nil) {
		defer e.changes.end(&e.warnings)
	}
	return e.cfg.Score(state)
}

// resetWatch finds out whether one tool forgets Effect.State, and so sets the state to zero.
type resetWatch struct {
	// hasReset says that the tool has returned the zero state for another one. hasKept says that it has returned a
	// state that is not zero.
	hasReset, hasKept atomic.Bool
}

// noteEffect records what a tool has done with its state. The state after the end of an episode does not matter.
func noteEffect[S any](w *resetWatch, before *S, effect *Effect[S]) {
	switch {
	case w == nil:
		// Only ToolConfig.Offer has the tool, and a watch for each name would grow with the tasks.
	case !reflect.ValueOf(&effect.State).Elem().IsZero():
		w.hasKept.Store(true)
	case !effect.Done && !reflect.ValueOf(before).Elem().IsZero():
		w.hasReset.Store(true)
	}
}

// forgets reports whether the tool seems to forget a state of the type t. Numbers can come to zero in the usual course,
// as a counter or a position does. They count only if the tool has never returned anything else.
func (w *resetWatch) forgets(t reflect.Type) bool {
	mayCountToZero := w.hasKept.Load() && hasOnlyNumbers(t)
	return w.hasReset.Load() && !mayCountToZero
}

func hasOnlyNumbers(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return hasOnlyNumbers(t.Elem())
	case reflect.Struct:
		for field := range t.Fields() {
			if !hasOnlyNumbers(field.Type) {
				return false
			}
		}
		return true
	}
	return t.Kind() >= reflect.Bool && t.Kind() <= reflect.Complex128
}
