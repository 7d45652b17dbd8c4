package parser

import (
	"strings"

	"focus/parser/internal/response"
)

// declared parses replies by the response template that a model's tokenizer or the job declares.
type declared struct {
	*response.Template
	// usualLead is the lead of a prompt with one user message. A lead is the end of a prompt that already belongs to
	// the reply, such as an empty block of reasoning.
	usualLead string
}

// lead returns the end of a prompt that already belongs to the reply. It can differ from the usual one: a program may
// switch the reasoning off for one request, and its prompt then opens the answer.
func (d declared) lead(prompt string) string {
	lead, found := d.Lead(prompt)
	if !found {
		return d.usualLead
	}
	for g := range d.Regions(lead, nil) {
		// The last start anchor in the prompt may belong to an earlier reply. Text or calls after it show that, and its
		// calls must not run again.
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
	// text joins the end of the prompt that belongs to the reply, the reply itself, and its stop token. A marker may be
	// in any of them. lead is the length of the first part.
	text string
	lead int
	// parts has the texts of each template field that occurs in the reply. The field of tool calls has an
	// entry without texts.
	parts map[*response.Field][]string
	// stray is the offset of the reply's first text that belongs to no field of the template, or -1 if there is none.
	stray int
	// answering says that the answer has begun: other text or a call has come before a region of reasoning.
	answering bool
}

// read parses a whole reply by the response template: its reasoning, its answer and its tool calls.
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
	// Missing parts are no fault in a job without tools. Nobody would tell the model of the mistake, and the answer
	// would become the raw text.
	if f != nil || t.noCalls {
		return f
	}
	return r.missing()
}

// place converts an offset in the text with lead and stop token into an offset in the reply alone.
func (r *declaredTurn) place(pos int) int { return min(max(0, pos-r.lead), len(r.src)) }

// region adds one region of the reply to the parsed turn, as reasoning, answer, calls or stray text.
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
		// If a field may not repeat, its last region replaces the earlier ones.
		r.parts[g.Field] = nil
	}
	r.parts[g.Field] = append(r.parts[g.Field], g.Field.Content.Trim(body))
	if g.Field != r.template.Reasoning {
		return nil
	}
	// Once the answer has begun, that is remembered. Otherwise each later region would pass over the same blanks again.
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

// callRegion parses the tool calls in one region of the reply, and adds them to the turn.
func (r *declaredTurn) callRegion(g response.Region, body string) *fault {
	// A call without its closing marker counts as cut. transformers would read it, but its last arguments
	// may be missing.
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
		// If the field of calls may not repeat, its last region replaces the earlier ones.
		r.attempts = nil
	}
	r.parts[g.Field] = nil
	attempts := make([]attempt, len(calls))
	for i, call := range calls {
		attempts[i] = attempt{call: call, from: from, to: to}
		// The first call gets the span of the whole region, and each later call only its last byte. The template does
		// not say where in a list each call is.
		from = max(from, to-1)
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
