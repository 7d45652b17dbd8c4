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
	if _, ok := CompactorOf(m.Manager); !ok || Compacts(m.Manager) || AbilitiesOf(m.Manager).OnlyKeepsData {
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
	if can.CallsOthers {
		return nil
	}
	// The rules of the other manager decide rewards: what a fold costs, when it is due, and the cap of its penalties.
	if field := heldBesideBase(reflect.ValueOf(m.Manager), maxWrappers); field != "" {
		return fmt.Errorf("the context manager %T embeds Base, which hides the abilities of the manager in its field %s: embed that manager in place of Base, "+
			"and give it the trigger. If the rules of Base are meant to hold, set CallsOthers in the method Abilities", m.Manager, field)
	}
	return nil
}

// maxWrappers limits how deep managers are checked, because they can refer to each other.
const maxWrappers = 8

// heldBesideBase returns the name of a field that holds a manager in a struct which also embeds [Base] or [AppendOnly],
// or "". It looks at v and at the managers inside it.
func heldBesideBase(v reflect.Value, depth int) string {
	v = concrete(v)
	if v.Kind() != reflect.Struct || depth == 0 {
		return ""
	}
	var held string
	embedsBase := false
	for field, value := range v.Fields() {
		if !implements[Compactor](field.Type) {
			continue
		}
		value = concrete(value)
		switch {
		case !value.IsValid():
		case value.Type() == reflect.TypeFor[Base](), value.Type() == reflect.TypeFor[AppendOnly]():
			embedsBase = embedsBase || field.Anonymous
		case implements[Manager](value.Type()):
			if inner := heldBesideBase(value, depth-1); inner != "" {
				return inner
			}
			held = field.Name
		}
	}
	if embedsBase {
		return held
	}
	return ""
}

// concrete returns the value behind all interfaces and pointers. It is not valid if one of them is nil.
func concrete(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	return v
}

// implements reports whether t, or a pointer to it, has the methods of I.
func implements[I any](t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[I]()) || reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}
