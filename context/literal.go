package contexts

import (
	"sync"

	"focus/env"
)

// This file lets the literal of a built-in manager work as what its constructor returns by default. The errors of the
// constructors are ignored, because the default options are valid.

func (m *Summarize) constructed() *Summarize {
	if m.withStore != nil {
		return m
	}
	made, _ := NewSummarize(SummarizeConfig{Trigger: m.Trigger})
	return made
}

func (m *MaskObservations) constructed() *MaskObservations {
	if m.cfg.Batch > 0 {
		return m
	}
	made, _ := NewMaskObservations(MaskConfig{Trigger: m.Trigger})
	return made
}

// offered returns the operations that the model can call.
func (m *ContextTools) offered() []Operation {
	if m.operations == nil {
		return defaultOperations()
	}
	return m.operations
}

var defaultOperations = sync.OnceValue(func() []Operation { return []Operation{DropMessages(), SummariseMessages()} })

func (m *Workspace) constructed() *Workspace {
	if m.tools != nil {
		return m
	}
	made := *defaultWorkspace()
	made.Base = m.Base
	return &made
}

var defaultWorkspace = sync.OnceValue(func() *Workspace {
	made, _ := NewWorkspace(env.MemoryConfig{})
	return made
})
