package contexts

import "focus/env"

// asConstructed returns the literal of a built-in manager as its constructor would have made it, with the default
// options. Any other manager stays as it is.
func asConstructed(m Manager) Manager {
	switch m := m.(type) {
	case Summarize:
		return m.constructed()
	case *Summarize:
		return m.constructed()
	case MaskObservations:
		return m.constructed()
	case *MaskObservations:
		return m.constructed()
	case PrefixSummary:
		return &m
	case *ContextTools:
		return m.constructed()
	case Workspace:
		return m.constructed()
	case *Workspace:
		return m.constructed()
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

func (m *ContextTools) constructed() *ContextTools {
	if m.operations != nil {
		return m
	}
	// The error is ignored, because the default operations are valid.
	made, _ := NewContextTools()
	made.Base = m.Base
	return made
}

func (m *Workspace) constructed() *Workspace {
	if m.tools != nil {
		return m
	}
	// The error is ignored, because the default options are valid.
	made, _ := NewWorkspace(env.MemoryConfig{})
	return made
}
