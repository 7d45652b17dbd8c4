package view

import (
	"strings"

	"focus/dataset"
)

// texts takes the texts that the page of a rollout shows, one at a time. Its methods follow the templates of
// rollout.html and code.html. They leave out the labels and the numbers that the page adds.
//
// Texts that stand side by side on the page are taken together, so that a reader can paste them.
type texts func(sideBySide ...string)

// ofHead takes what stands above and below the turns, without the columns of the task.
func (take texts) ofHead(c column) {
	take(c.Row.Info.Task.Source)
	take(truthOf(c.Row))
	take(c.Failure)
	take(c.Report)
	take(c.Crash)
	take(c.Output)
	for _, r := range c.Row.Info.Rewards {
		said := remarksOf(r)
		take(r.Name)
		take(said.Short)
		for _, long := range said.Long {
			take(long.Name, long.Text)
		}
	}
	for name := range c.Metrics {
		take("env/" + name)
	}
	for _, e := range c.WholeErrors {
		cause := e.Cause
		if e.Reward != "" {
			cause += " in reward " + e.Reward
		}
		if e.Detail != "" {
			cause += ":"
		}
		take(cause, e.Detail)
	}
	take.ofChanges(c.Changes)
}

// ofColumns takes the columns of a task as they are shown. So a search cannot be used to guess a masked secret.
func (take texts) ofColumns(all *taskColumns) {
	for _, c := range all.List {
		take(c.Name, c.Text)
	}
}

// ofStep takes the texts of a complete step.
func (take texts) ofStep(st *step, tok Tokenizer) {
	take(st.Agent)
	take(st.NewTools)
	if f := st.Info.Fold; f != nil {
		take(f.Issue)
	}
	if st.sampled != nil {
		take(decode(tok, st.sampled))
	}
	if st.Reply != nil {
		take.ofMessages([]message{*st.Reply})
	}
	for _, v := range st.Verdicts {
		said := v.What
		if v.OK {
			said += " ok"
		}
		if v.Reason != "" {
			said += ": " + v.Reason
		}
		take(said)
	}
	take.ofMessages(st.CallersAnswer)
	if st.Fold != nil {
		take.ofFold(st)
		return
	}
	take.ofSent(st)
	take.ofParts(st.ResumesFrom)
	take.ofMessages(st.Answer)
	take.ofParts(st.AnswerSent)
	take.ofChanges(st.Changes)
}

func (take texts) ofFold(st *step) {
	f := st.Fold
	if f.Record != nil && !f.Retold || f.Record == nil && f.Issue == "" {
		take.ofSent(st)
	}
	var record strings.Builder
	for _, p := range f.Record {
		record.WriteString(p.Text)
	}
	take(record.String())
}

func (take texts) ofSent(st *step) {
	take.ofMessages(st.Told)
	take.ofParts(st.Sent)
}

func (take texts) ofMessages(all []message) {
	for _, m := range all {
		take(m.Name, m.Text.whole)
		if m.Reasoning != nil {
			take(m.Reasoning.whole)
		}
		// The blocks lack the closing fences of the text.
		var blocks []string
		for _, b := range m.Blocks {
			blocks = append(blocks, b.Fence, b.text)
		}
		take(blocks...)
		take.ofParts(m.Parts)
		take.ofCall(call{Arguments: m.Fields})
		for _, c := range m.Calls {
			take.ofCall(c)
		}
	}
}

func (take texts) ofCall(c call) {
	shown := []string{c.Name}
	for _, a := range c.Arguments {
		shown = append(shown, a.Name, a.text)
	}
	take(shown...)
}

func (take texts) ofParts(all []part) {
	var shown []string
	for _, p := range all {
		shown = append(shown, p.Text.whole)
	}
	take(shown...)
}

func (take texts) ofChanges(all []changedFile) {
	for _, c := range all {
		shown := []string{c.Path}
		for _, l := range c.Lines {
			shown = append(shown, l.Text)
		}
		take(shown...)
	}
}

// truthOf returns the ground truth as the page shows it.
func truthOf(s *dataset.Sample) string { return beginningOf(plainJSON(s.Info.Task.Truth), headBytes) }
