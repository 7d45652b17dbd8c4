package parser

import "focus/rollout"

// dialect is one format of tool calls. It does not change after its constructor, so a
// parser is safe for concurrent use.
type dialect struct {
	think Reasoning
	// thought has the markers of reasoning that read finds itself, in a dialect without think.
	thought Reasoning
	// open has the markers that begin a call. It finds calls in reasoning that never
	// closes.
	open *markers
	// marks are all texts with a meaning in the dialect, except those around reasoning.
	marks []string
	// read parses everything after the reasoning.
	read func(*turn) *fault
	// helps are the leniencies that can have an effect, except [DuplicateKeys].
	helps []Leniency
	// declared is true for a response template. Its read also finds the reasoning, and think only tells others the markers.
	declared bool
}

func (d *dialect) Abilities() Abilities {
	return Abilities{
		Kinds:     []rollout.ActionKind{rollout.ActionText, rollout.ActionToolCalls},
		Reasoning: d.think,
		marked:    d.declared,
		dialect:   d,
	}
}

func (d *dialect) Parse(r Reply) Parsed {
	t, f := d.turn(r)
	p := t.parsed(r, f)
	if r.settings.contentBefore {
		p.Message.Content = r.content(t.texts...)
	}
	return p
}

// ContentBefore returns the content of a reply up to the place where parsing stopped. The
// message of a failed reply has the raw text instead.
func ContentBefore(p Parser, r Reply) string {
	r.settings.contentBefore = true
	return p.Parse(r).Message.Content
}

// turn parses a reply up to its end or its first mistake. It tries the leniencies last,
// because they must not change the result of a correct reply.
func (d *dialect) turn(r Reply) (*turn, *fault) {
	t, f := d.readWith(r, nil)
	if f != nil && f.status == rollout.ParseMalformed && len(r.settings.accept) > 0 && r.Finish == rollout.FinishStop {
		if lenient, f := d.readWith(r, r.settings.accept); f == nil && len(lenient.attempts) > 0 {
			return lenient, nil
		}
	}
	return t, f
}

func (d *dialect) readWith(r Reply, accept []Leniency) (*turn, *fault) {
	t := newTurn(r, d.marks)
	t.accept = accept
	if d.declared {
		return t, d.read(t)
	}
	think, calls := d.think, d.open
	if r.settings.open != "" {
		think.Open, think.Close = r.settings.open, r.settings.closing
	}
	if r.settings.noCalls {
		calls = newMarkers() // a call in open reasoning is no failed call
	}
	f := t.splitReasoning(think, calls)
	if f == nil {
		f = d.read(t)
	}
	return t, f
}

// parsed returns the result for a turn that was parsed to its end, or to the mistake f.
func (t *turn) parsed(r Reply, f *fault) Parsed {
	p := Parsed{
		Message: rollout.Message{
			Role:      rollout.RoleAssistant,
			Reasoning: trim(t.reasoning),
			Sampled:   r.Tokens,
		},
	}
	t.number()
	spans := spansOf(r)
	var calls []rollout.ToolCall
	failed := t.failed
	for _, a := range t.attempts {
		for len(failed) > 0 && failed[0].from < a.from {
			p.Attempts = append(p.Attempts, failed[0].attempt(spans))
			failed = failed[1:]
		}
		if len(t.failed) > 0 {
			a.accepted = append(a.accepted[:len(a.accepted):len(a.accepted)], CompleteCalls)
		}
		calls = append(calls, a.call)
		p.Attempts = append(p.Attempts, rollout.Attempt{
			Status: rollout.ParseOK, Call: a.call, Span: spans.tokens(a.from, a.to), Accepted: a.accepted,
		})
	}
	for _, f := range failed {
		p.Attempts = append(p.Attempts, f.attempt(spans))
	}
	switch {
	case f != nil:
		p.Status = f.status
		if f.from < f.to {
			p.Attempts = append(p.Attempts, f.attempt(spans))
		}
		p.Action = rollout.Invalid{Status: f.status, Feedback: f.feedback()}
	case len(calls) == 0:
		p.Status = rollout.ParseNone
		p.Message.Content = r.content(t.texts...)
		p.Action = rollout.Text{Content: p.Message.Content}
		return p
	case r.Finish != rollout.FinishStop:
		p.Status = rollout.ParseTruncated
		p.Action = rollout.Invalid{Status: p.Status, Feedback: feedbackCut}
	default:
		p.Status = rollout.ParseOK
		p.Message.Content = r.content(t.texts...)
		p.Message.ToolCalls = calls
		p.Action = rollout.Calls{Calls: p.Message.ToolCalls, Content: p.Message.Content}
		return p
	}
	p.Message.Content = r.content(t.part(t.body, len(t.src)))
	return p
}
