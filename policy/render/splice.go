package render

import (
	"slices"
	"strings"

	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// Prompt returns the ids of a whole conversation. A sampled message keeps its ids if the
// template renders it, and the header before it, as when it was sampled.
func (t *Template) Prompt(messages []rollout.Message, schemas []rollout.ToolSchema) ([]rollout.TokenID, error) {
	tools, err := t.tools(schemas)
	if err != nil {
		return nil, err
	}
	if len(schemas) > 0 {
		if err := t.takesTools(); err != nil {
			return nil, &policy.TemplateError{Err: err}
		}
	}
	all := t.adapt(messages, schemas, nil)
	whole, err := t.render(t.values(all), tools, true)
	if err != nil {
		return nil, err
	}
	var ids []rollout.TokenID
	at, drop := 0, false
	add := func(to int) {
		n := len(ids)
		ids = t.encode(ids, whole, at, to)
		if drop {
			ids = slices.Delete(ids, n, n+1)
		}
	}
	for i, m := range all {
		if len(m.Sampled) == 0 {
			continue
		}
		if t.dropsReasoning(whole, all, i) {
			continue
		}
		// Render the same message as the last one of a similar conversation.
		until := messages[:m.from+1]
		then := t.adapt(until, schemas, t.shorten(until, m.from))
		r, err := t.ending(t.values(then), tools, len(then)-1)
		if err != nil {
			continue
		}
		start, end := t.find(whole, r, i, m.Sampled)
		start = t.behindOpener(whole.Text, start, m.Sampled)
		if start < at || drop && start == at {
			continue
		}
		add(start)
		ids = append(ids, m.Sampled...)
		a, _ := t.addedAt(whole, end)
		at, drop = end, t.turns.drops(m.Sampled[len(m.Sampled)-1], a)
	}
	add(len(whole.Text))
	return ids, nil
}

// dropsReasoning reports whether the template leaves out the reasoning of message i. Many
// templates show only the reasoning of the last reply.
func (t *Template) dropsReasoning(out jinja.Output, all []adapted, i int) bool {
	thought := strings.TrimSpace(all[i].Reasoning)
	if thought == "" || !t.limits.reasoning {
		return false
	}
	from, to := firstByte(out, jinja.FromMessage(i)), len(out.Text)
	if from < 0 {
		return true
	}
	if i+1 < len(all) {
		if next := firstByte(out, jinja.FromMessage(i+1)); next > from {
			to = next
		}
	}
	return !strings.Contains(out.Text[from:to], thought)
}

// find returns where a text has message i as it was sampled; -1 if it does not. r says
// how the message was rendered when it was the last.
func (t *Template) find(out jinja.Output, r ending, i int, said []rollout.TokenID) (start, end int) {
	start = r.start
	if at := t.startOf(out, r, i); at >= 0 {
		if end, ok := t.literal(out, at, said); ok {
			return at, end
		}
	}
	if !r.follows {
		return -1, -1
	}
	if !strings.HasPrefix(out.Text, r.upTo()) {
		here, there := firstByte(out, jinja.FromMessage(i)), firstByte(r.out, jinja.FromMessage(r.index))
		if here < 0 || there < 0 {
			return -1, -1
		}
		start = here - (there - r.start)
		if start < len(r.header) || !strings.HasPrefix(out.Text[start-len(r.header):], r.header+r.sampled()) {
			return -1, -1
		}
	}
	end = start + r.end - r.start
	if a, ok := t.addedAt(out, end); !ok || t.encode(nil, out, end, end+len(a.Content))[0] != a.ID {
		return -1, -1
	}
	return start, end
}
