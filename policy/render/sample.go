package render

import (
	"strings"

	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// Sample returns the last message of a conversation, a reply, as the template writes it.
// It shows the form of tool calls and reasoning that the model was trained on. Use the
// result only for reading: text from messages may contain markers.
func (t *Template) Sample(messages []rollout.Message, schemas []rollout.ToolSchema) (policy.Written, error) {
	tools, err := t.tools(schemas)
	if err != nil {
		return policy.Written{}, err
	}
	all := t.adapt(messages, schemas, nil)
	r, err := t.ending(t.values(all), tools, len(all)-1)
	if err != nil {
		return policy.Written{}, err
	}
	start := r.start
	lead := ""
	if !r.follows {
		start = t.parting(r, len(all)-1)
		lead = r.out.Text[:start]
	}
	end, _ := t.addedAt(r.out, r.end)
	return policy.Written{Prompt: r.sent, Lead: lead, Text: r.out.Text[start:max(start, r.end)], End: end.Content, Guessed: t.limits.calls == 0 && t.tooling != ToolsAsText}, nil
}

// parting returns where the reply begins if the finished conversation differs from the
// prompt that was sent. A template may open or close the reasoning only in the prompt, or
// use other spaces. The position is never inside a marker.
func (t *Template) parting(r ending, reply int) int {
	out, sent := r.out, r.sent
	blank := func(s string, i int) bool { return i < len(s) && strings.IndexByte(" \t\r\n", s[i]) >= 0 }
	// Compare both from the end of the message before the reply.
	i, j, last := len(sent)-len(r.header), endBeforeReply(r, reply), ""
	end := j
	for i < len(sent) && j < len(out.Text) {
		a, ok := t.addedAt(out, j)
		switch {
		case ok && strings.HasPrefix(sent[i:], a.Content):
			i, j = i+len(a.Content), j+len(a.Content)
			end = j
		case !ok && sent[i] == out.Text[j]:
			i, j = i+1, j+1
			if blank(out.Text, j-1) {
				end = j
			}
		case blank(sent, i):
			i++
		case blank(out.Text, j):
			j++
		default:
			// The prompt may have an empty block of reasoning, of which the history has
			// only the closing marker.
			for _, a := range t.added {
				if strings.HasSuffix(strings.TrimRight(sent, " \t\r\n"), a.Content) && len(a.Content) > len(last) {
					last = a.Content
				}
			}
			if last != "" && strings.HasPrefix(out.Text[j:], last) {
				return j + len(last)
			}
			return end
		}
	}
	return end
}

// endBeforeReply returns where the last message before the reply ends in the finished conversation.
func endBeforeReply(r ending, reply int) int {
	begin := firstByte(r.out, jinja.FromMessage(reply))
	if begin < 0 {
		begin = r.end
	}
	end := 0
	for _, s := range r.out.Content {
		k, ok := s.Source.Message()
		// A task's text with a tag does not name its message, so only its place tells.
		if ok && k < reply || s.Source == fromTask && s.End <= begin {
			end = max(end, s.End)
		}
	}
	return end
}

// Knows reports whether a marker is an added token or is in the template's text.
func (t *Template) Knows(marker string) bool {
	if t.Writes(marker) {
		return true
	}
	for _, a := range t.added {
		if a.Content == strings.TrimSpace(marker) {
			return true
		}
	}
	return false
}

// Writes reports whether a marker is in the template's text.
func (t *Template) Writes(marker string) bool { return strings.Contains(t.text, marker) }

// Limits returns sentences that say what the template refuses and what focus does about
// it.
func (t *Template) Limits() []string { return t.limits.sentences() }
