package parser

import (
	"strings"

	"focus/parser/internal/response"
)

// declared reads replies as a response template describes them.
type declared struct {
	*response.Template
	// usualLead is the lead of a prompt of one question. A lead is the end of a prompt that already belongs to the
	// reply, such as an empty block of reasoning.
	usualLead string
}

// lead returns the lead of a prompt. It can differ from the usual one: a program may switch the reasoning off for one
// request, and its prompt then opens the answer.
func (d declared) lead(prompt string) string {
	lead, found := d.Lead(prompt)
	if !found {
		return d.usualLead
	}
	for g := range d.Regions(lead, nil) {
		// The anchor may be that of an earlier reply, whose calls must not run again.
		if g.Field != nil && (g.Field == d.Calls || trim(lead[g.From:g.To]) != "") {
			return d.usualLead
		}
	}
	return lead
}

// declaredTurn is the state of reading one reply by a response template.
type declaredTurn struct {
	*turn
	template *response.Template
	// text is the lead, the reply and its stop token. A marker may be in any of them.
	text string
	lead int
	// parts has the texts of each field that the reply has. It is empty for calls.
	parts map[*response.Field][]string
	// stray is where the first text begins that belongs to no field; -1 if there is none.
	stray int
	// answering is true once other text has come before a region of reasoning.
	answering bool
}

// read parses the whole turn, with its reasoning.
func (d declared) read(t *turn) *fault {
	lead := d.lead(t.prompt)
	var inside *response.Field
	if t.thinking && d.Reasoning != nil {
		lead = ""
		inside = d.Reasoning
	}
	r := declaredTurn{
		turn: t, template: d.Template, text: lead + t.src + t.stop, lead: len(lead),
		parts: map[*response.Field][]string{}, stray: -1,
	}
	var f *fault
	for region := range d.Regions(r.text, inside) {
		f = r.region(region)
		if f != nil {
			break
		}
	}
	if d.Reasoning != nil {
		t.reasoning = strings.Join(r.parts[d.Reasoning], d.Reasoning.Join)
	}
	if d.Content != nil {
		t.texts = []string{strings.Join(r.parts[d.Content], d.Content.Join)}
	}
	// Without tools nobody is told of a mistake, and the answer would become the raw text.
	if f != nil || t.noCalls {
		return f
	}
	return r.missing()
}

// place returns where a position of r.text is in the reply.
func (r *declaredTurn) place(pos int) int { return min(max(0, pos-r.lead), len(r.src)) }

// region adds one region to the turn.
func (r *declaredTurn) region(g response.Region) *fault {
	// The stop token can close a region, but it is never its text.
	end := r.lead + len(r.src)
	body := r.text[min(g.From, end):min(g.To, end)]
	from, to := r.place(g.Start), r.place(g.End)
	r.pos = from
	switch {
	case g.Field == nil:
		if r.stray < 0 && trim(r.src[from:to]) != "" {
			r.stray = from
		}
		return nil
	case g.Field.Open == nil && body == "":
		return nil
	case g.Field == r.template.Calls:
		return r.callRegion(g, body)
	}
	if !g.Field.Repeats {
		r.parts[g.Field] = nil // the last region counts
	}
	r.parts[g.Field] = append(r.parts[g.Field], g.Field.Content.Trim(body))
	if g.Field != r.template.Reasoning {
		return nil
	}
	// Without the flag, each later region would pass over the same blanks again.
	r.answering = r.answering || len(r.attempts) > 0 || trim(r.src[min(r.body, from):from]) != ""
	if !r.answering || g.Unclosed {
		r.body = to
	}
	if !g.Unclosed {
		return nil
	}
	r.pos = len(r.src)
	f := r.cut()
	f.reason = "the reply ends inside its reasoning"
	return f
}

// callRegion adds the calls of a region.
func (r *declaredTurn) callRegion(g response.Region, body string) *fault {
	// transformers reads a call without its closing marker. But its last arguments may be missing.
	if g.Unclosed {
		return r.cut()
	}
	from, to := r.place(g.Start), r.place(g.End)
	calls, f := r.declaredCalls(g, body)
	if f != nil {
		// The region is closed, so a value that ends too early is malformed and not cut.
		f = r.malformed(strings.Replace(f.reason, r.cut().reason, "a value in it is not complete", 1))
		f.to = to
		return f
	}
	if !g.Field.Repeats {
		r.attempts = nil // the last region counts
	}
	r.parts[g.Field] = nil
	attempts := make([]attempt, len(calls))
	for i, call := range calls {
		attempts[i] = attempt{call: call, from: from, to: to}
		from = max(from, to-1) // the template does not say where in a list each call is
	}
	r.add(attempts...)
	return nil
}

// missing returns a fault if the reply lacks a required field, or has text but neither an answer nor a call. Such
// text is most often a call with a broken opening marker, and must not count as an empty answer.
func (r *declaredTurn) missing() *fault {
	_, answers := r.parts[r.template.Content]
	reason := ""
	if r.stray >= 0 && !answers && len(r.attempts) == 0 {
		reason = "the reply has text outside of an answer or a call"
	}
	for _, field := range r.template.Fields {
		if _, found := r.parts[field]; field.Required && !found {
			reason = "the reply lacks its part " + field.Name
		}
	}
	if reason == "" {
		return nil
	}
	r.pos = max(r.stray, r.body)
	if n := len(r.attempts); n > 0 {
		r.pos = r.attempts[n-1].to
	}
	if r.wasCut {
		return r.cut()
	}
	f := r.malformed(reason)
	f.to = len(r.src)
	return f
}
