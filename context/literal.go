package contexts

import (
	"fmt"
	"reflect"

	"focus/env"
	"focus/policy"
)

// unusable stands in for a built-in manager that cannot work. No agent accepts it.
type unusable struct {
	Base
	why error
}

func (m unusable) CheckPolicy(policy.Policy) error { return m.why }

// asWrapped is [asConstructed] for a manager that a wrapper holds in an interface. A literal with tools is unusable
// there, because the wrapper gives their calls to the literal itself, which has none.
func asWrapped(m Manager) Manager {
	made := asConstructed(m)
	_, hasTools := made.(Schemer)
	if hasTools && declarationOf(m).construct != nil && made != m {
		return unusable{why: fmt.Errorf("the wrapped context manager %T is a literal, which has no tools: make it with its constructor", m)}
	}
	return made
}

// asConstructed returns the literal of a built-in manager as its constructor would have made it, with the default
// options. Any other manager stays as it is.
func asConstructed(m Manager) Manager {
	if v := reflect.ValueOf(m); v.Kind() == reflect.Pointer && v.IsNil() && isBuiltIn(v.Type().Elem()) {
		return unusable{why: fmt.Errorf("the context manager is a nil %T: check the error of its constructor", m)}
	}
	if construct := declarationOf(m).construct; construct != nil {
		return construct(m)
	}
	return m
}

func (m *Summarize) constructed() *Summarize {
	if m.withStore != nil {
		return m
	}
	// The error is ignored, because the default options are valid.
	made, _ := NewSummarize(SummarizeConfig{Trigger: m.Trigger})
	return made
}

func (m *MaskObservations) constructed() *MaskObservations {
	if m.cfg.Batch > 0 {
		return m
	}
	// The error is ignored, because the default options are valid.
	made, _ := NewMaskObservations(MaskConfig{Trigger: m.Trigger})
	return made
}

// constructed returns m itself, because its constructor only checks the options.
func (m *PrefixSummary) constructed() *PrefixSummary { return m } //nolint:unused // byConstructor calls it

func (m *ContextTools) constructed() *ContextTools { //nolint:unused // byConstructor calls it
	if m.operations != nil {
		return m
	}
	// The error is ignored, because the default operations are valid.
	made, _ := NewContextTools()
	made.Base = m.Base
	return made
}

func (m *Workspace) constructed() *Workspace { //nolint:unused // byConstructor calls it
	if m.tools != nil {
		return m
	}
	// The error is ignored, because the default options are valid.
	made, _ := NewWorkspace(env.MemoryConfig{})
	return made
}
