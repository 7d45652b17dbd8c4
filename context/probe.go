package contexts

import (
	"context"
	"fmt"
	"reflect"

	"focus/policy"
	"focus/rollout"
)

// This file checks a user's manager before a run.

// probe is the agent of a made-up call, which shows whether a manager leaves a method to [Base]. It has no policy and
// no environment.
type probe struct {
	Agent
	reached *bool
}

// Score declines, because there is no policy.
func (probe) Score(context.Context, rollout.Task, ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	return nil, ErrDeclined
}

func isProbe(a Agent) bool {
	_, ok := a.(probe)
	return ok
}

// noteProbe reports whether a is a probe, and tells it that it has arrived.
func noteProbe(a Agent) bool {
	p, ok := a.(probe)
	if ok {
		*p.reached = true
	}
	return ok
}

// reaches reports whether a call passes its agent on to a built-in method.
func reaches(call func(Agent)) (reached bool) {
	// A user's method can panic, because nothing in the call is real. It has then done something of its own.
	defer func() { _ = recover() }()
	call(probe{reached: &reached})
	return reached
}

// decidesItself reports whether m answers ShouldCompact without a built-in manager.
func decidesItself(m Manager) bool {
	return !reaches(func(a Agent) { m.ShouldCompact(rollout.State{}, policy.Prompt{}, a) })
}

// LacksTrigger reports whether the manager has a Compact, but neither a trigger nor a ShouldCompact of its own.
func (m Member) LacksTrigger() bool {
	if _, ok := CompactorOf(m.Manager); !ok || Compacts(m.Manager) || m.Manager.Abilities().OnlyKeepsData {
		return false
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return !reaches(func(a Agent) { _, _ = m.Manager.Compact(ended, Compaction{Agent: a, Reason: ReasonThreshold}) })
}

// Check returns an error if the manager's abilities are not those of what it embeds or wraps.
func (m Member) Check() error {
	can := AbilitiesOf(m.Manager)
	if can.lacksCompact == nil {
		return fmt.Errorf("the context manager %T makes its abilities from nothing, which loses their defaults: begin with the Abilities() of contexts.Base, or of the manager that it wraps", m.Manager)
	}
	for _, field := range heldBesideBase(reflect.ValueOf(m.Manager), maxWrappers) {
		// A manager may use the Compact or the tools of another, if it says itself when they are due.
		isHelper := field.Type.Kind() != reflect.Interface && (can.WhenFull || len(can.Schemas) > 0 || decidesItself(m.Manager))
		if !isHelper {
			return fmt.Errorf("the context manager %T embeds Base, which hides the abilities of the manager in its field %s: embed that manager in place of Base. "+
				"To use only its Compact, give the field the type contexts.Compactor, and set the Trigger of Base", m.Manager, field.Name)
		}
	}
	return nil
}

// maxWrappers limits how deep managers are checked, because they can refer to each other.
const maxWrappers = 8

// heldBesideBase returns each field that holds a manager in a struct which also embeds [Base] or [AppendOnly]. It looks
// at v and at the managers inside it.
func heldBesideBase(v reflect.Value, depth int) (found []reflect.StructField) {
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || depth == 0 {
		return nil
	}
	var held []reflect.StructField
	embedsBase := false
	for field, value := range v.Fields() {
		switch field.Type {
		case reflect.TypeFor[Base](), reflect.TypeFor[*Base](), reflect.TypeFor[AppendOnly]():
			embedsBase = embedsBase || field.Anonymous
			continue
		}
		manager := reflect.TypeFor[Manager]()
		isManager := field.Type.Implements(manager) || reflect.PointerTo(field.Type).Implements(manager)
		if isManager && (value.Kind() == reflect.Struct || !value.IsZero()) {
			held = append(held, field)
			found = append(found, heldBesideBase(value, depth-1)...)
		}
	}
	if embedsBase {
		return append(held, found...)
	}
	return found
}
