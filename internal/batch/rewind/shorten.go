package rewind

import (
	"slices"

	"focus/internal/client/chatapi"
)

// episode returns the material for a request of about maxBytes.
func (m material) episode(maxBytes int) chatapi.Episode {
	e := chatapi.Episode{Write: func(c chatapi.Cut) string { return m.cut(c).json() }, Pictures: m.labels.Pictures, MaxBytes: maxBytes}
	if len(e.Pictures) > 0 {
		e.OfTask = map[string]bool{e.Pictures[0].Label: true} // the first one shows where the agent began
	}
	return e
}

// cut returns a copy of the material with shorter texts.
func (m material) cut(c chatapi.Cut) material {
	m.Prompt, m.Turns = slices.Clone(m.Prompt), slices.Clone(m.Turns)
	for i, p := range m.Prompt {
		m.Prompt[i].Content = c.Task(p.Content)
	}
	for i, t := range m.Turns {
		m.Turns[i].Reply = c.Reply(t.Reply)
		m.Turns[i].Calls = cutEach(t.Calls, c.Reply)
		m.Turns[i].Saw = cutEach(t.Saw, c.Observation)
	}
	m.Verifier = cutEach(m.Verifier, c.Task)
	m.Solution = c.Task(m.Solution)
	m.Truth = c.Task(m.Truth)
	return m
}

func cutEach(texts []string, cut func(string) string) (out []string) {
	for _, text := range texts {
		out = append(out, cut(text))
	}
	return out
}
