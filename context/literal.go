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
	made, _ := NewSummarize(SummarizeConfig{Trigger: m.Trigger}) // the default options are valid
	return made
}

func (m *MaskObservations) constructed() *MaskObservations {
	if m.cfg.Batch > 0 {
		return m
	}
	made, _ := NewMaskObservations(MaskConfig{Trigger: m.Trigger}) // the default options are valid
	return made
}

func (m *ContextTools) constructed() *ContextTools {
	if m.operations != nil {
		return m
	}
	made, _ := NewContextTools() // the default operations are valid
	made.Base = m.Base
	return made
}

func (m *Workspace) constructed() *Workspace {
	if m.tools != nil {
		return m
	}
	made, _ := NewWorkspace(env.MemoryConfig{}) // the default options are valid
	return made
}
