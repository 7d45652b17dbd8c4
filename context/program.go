package contexts

import (
	"errors"
	"fmt"
	"reflect"
)

// CheckForProgram returns an error unless m only compacts. An agent program sends its own prompts, takes whole replies
// and runs its own tools, so a manager can do nothing else for it.
func CheckForProgram(m Manager) error {
	var errs []error
	for _, member := range Members(m) {
		errs = append(errs, checkOnlyCompacts(member.Manager))
	}
	return errors.Join(errs...)
}

func checkOnlyCompacts(m Manager) error {
	if _, cuts := SegmentationOf(m); cuts {
		return errors.New("a program gets each reply whole, so segments and continuation cannot be used with it: remove them")
	}
	if own, ok := As[Schemer](m); ok && len(own.Schemas()) > 0 {
		return fmt.Errorf("a program runs all tool calls itself, so a manager cannot offer the tool %s: use one without tools, such as summarize", own.Schemas()[0].Name)
	}
	if own, ok := As[*PrefixSummary](m); ok && own.cfg.BackgroundTokens > 0 {
		return errors.New("background_tokens: cannot be used with a program, whose next request is not known: remove it")
	}
	if own, ok := As[interface{ readsCounter() bool }](m); ok && own.readsCounter() {
		return errors.New("trigger: a program has no environment whose counters state_counter could read: use prompt_tokens or turns")
	}
	if hasOwnTurns(m) {
		return fmt.Errorf("the manager %T has its own Prepare, RecordReply or Apply, which nothing calls for a program: make its changes in Compact", m)
	}
	return nil
}

// readsCounter reports whether a [StateCounter] is among the triggers.
func (b Base) readsCounter() bool {
	for t := range leaves(b.Trigger) {
		if _, ok := outermost[StateCounter](t, 0); ok {
			return true
		}
	}
	return false
}

// hasOwnTurns reports whether a user's manager declares one of the methods that take a turn.
func hasOwnTurns(m Manager) bool {
	v := reflect.ValueOf(m)
	return overrides(v, func(t reflect.Type) (reflect.Method, bool) { return t.MethodByName("Prepare") }) ||
		overrides(v, func(t reflect.Type) (reflect.Method, bool) { return t.MethodByName("RecordReply") }) ||
		overrides(v, func(t reflect.Type) (reflect.Method, bool) { return t.MethodByName("Apply") })
}
