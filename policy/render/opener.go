package render

import (
	"slices"
	"strings"

	"focus/policy"
	"focus/rollout"
)

// A prompt may end with the marker that opens the reasoning, such as "<think>". The sampled ids then lack it. This file
// gives the opener back to each reply whose content is the text of those ids: a reply whose calls are written as text,
// and a part of a reply that no parser has read. It also keeps the opener before ids that a fold has moved.

// markers are the texts before and after the reasoning. open is empty if the template has no reasoning, and closing is
// also empty if the template does not show it.
type markers struct{ open, closing string }

func (t *Template) findMarkers() markers {
	open, closing, _ := t.reasoningMarkers() // with an error, open is still right
	if open == closing {
		return markers{} // Gemma 4 without thinking shows only the closing marker
	}
	return markers{open, closing}
}

// rawForm is the form in which a template gets the sampled text of a reply that began inside the reasoning.
type rawForm int

const (
	// asSampled is for a template that writes the opener itself, or drops the reasoning.
	asSampled rawForm = iota
	// afterOpener is for a template that writes the content as it is.
	afterOpener
	// asReasoning is for a template that writes a block of reasoning before each content, even an empty one.
	asReasoning
)

// rawForms has the form for a text that closes its reasoning, and for one that does not.
type rawForms struct {
	closed, unclosed rawForm
	// byPlace says that the prompt opens the reasoning either after a user message or after a result, but not both.
	byPlace bool
}

// findRawForms takes the first form with which the history shows no reasoning outside its markers.
func (t *Template) findRawForms() rawForms {
	var forms rawForms
	k := t.markers()
	if closed := saidThink + k.closing + saidReply; k.closing != "" && !t.showsWell(closed, saidReply) {
		forms.closed = asReasoning
		if t.showsWell(k.open+closed, saidReply) {
			forms.closed = afterOpener
		}
	}
	// Each reply without reasoning is an unclosed text. So those cost nothing, unless the usual prompt opens it.
	opens := t.openerAfter([]adapted{{rollout.User(saidUser), 0}}) != ""
	if opens && !t.showsWell(saidThink, saidThink) && t.showsWell(k.open+saidThink, saidThink) {
		forms.unclosed = afterOpener
	}
	if t.limits.calls > 0 && t.limits.results && !t.asText() {
		call := rollout.ToolCall{ID: t.limits.ids.make(policy.LookUp.Name, 0), Name: policy.LookUp.Name}
		exchange := []adapted{{rollout.User(saidUser), 0}, {asks("", t.limits.emptyBesideCalls, call), 1}, {rollout.ToolResult(call, saidResult), 2}}
		forms.byPlace = opens != (t.openerAfter(exchange) != "")
	}
	return forms
}

// showsWell reports whether the history keeps the last word of a reply's content, and shows [saidThink] after one
// opener or not at all. Templates tell the last reply from one before a result, and from one before a question.
func (t *Template) showsWell(content, lastWord string) bool {
	k := t.markers()
	exchange := []adapted{{rollout.User(saidUser), 0}, {rollout.Assistant(content), 1}}
	for _, later := range [][]adapted{
		nil,
		{{rollout.User("<tool_response>\n" + saidResult + "\n</tool_response>"), 2}},
		{{rollout.User(saidMore), 2}},
	} {
		out, err := t.render(t.values(slices.Concat(exchange, later)), t.limits.noTools, later != nil)
		if err != nil {
			continue // a real conversation of this kind gets the same error
		}
		_, reply, _ := strings.Cut(out.Text, saidUser)
		lead, _, shown := strings.Cut(reply, saidThink)
		isInside := strings.Count(lead, k.open) == 1 && (k.closing == "" || !strings.Contains(lead, k.closing))
		if shown && !isInside || !strings.Contains(reply, lastWord) {
			return false
		}
	}
	return true
}

// reopened returns the last message as the template must get it, and the template's own text that begins its content.
func (t *Template) reopened(messages []adapted) (m rollout.Message, opener string) {
	last := len(messages) - 1
	m = messages[last].Message
	if len(m.Sampled) == 0 || m.Reasoning != "" || len(m.ToolCalls) > 0 {
		return m, ""
	}
	k := t.markers()
	if k.open == "" {
		return m, ""
	}
	form := t.rawForms().unclosed
	thought, answer, isClosed := strings.Cut(m.Content, k.closing)
	if isClosed && k.closing != "" {
		form = t.rawForms().closed
	}
	if form == asSampled || strings.HasPrefix(strings.TrimSpace(m.Content), k.open) || !t.isRaw(m) {
		return m, ""
	}
	opener = t.openerAfter(messages[:last])
	if opener == "" || form == afterOpener {
		return m, opener
	}
	m.Reasoning = strings.TrimSpace(thought)
	m.Content = strings.TrimLeft(answer, "\r\n")
	return m, ""
}

// behindOpener returns where the sampled ids of a reply belong, if its text begins at start. It is -1 if they lack an
// opener that the text lacks too.
//
// Gemma 4 opens the reasoning itself after a user message, and its prompt does so after a result. A fold can move a
// reply from the second place to the first.
func (t *Template) behindOpener(text string, start int, said []rollout.TokenID) int {
	k := t.markers()
	if start < 0 || k.open == "" || !t.rawForms().byPlace {
		return start
	}
	thought, _, isClosed := strings.Cut(string(t.enc.AppendBytes(nil, said)), k.closing)
	if !isClosed || strings.Contains(thought, k.open) || strings.HasSuffix(strings.TrimSpace(text[:start]), k.open) {
		return start
	}
	rest, isOpened := strings.CutPrefix(text[start:], k.open)
	if !isOpened {
		return -1
	}
	return len(text) - len(strings.TrimLeft(rest, "\n"))
}

// isRaw reports whether the content of a reply begins where its ids do, so that no parser has removed its reasoning.
func (t *Template) isRaw(m rollout.Message) bool {
	content := strings.TrimSpace(m.Content)
	sampled := whole(string(t.enc.AppendBytes(nil, m.Sampled)))
	return content != "" && strings.HasPrefix(strings.TrimSpace(sampled), content)
}

// openerAfter returns the opener at the end of the prompt after some messages, with the blanks that follow it. It is
// empty if that prompt does not open the reasoning.
func (t *Template) openerAfter(messages []adapted) string {
	out, err := t.render(t.values(decisive(messages)), t.limits.noTools, true)
	if err != nil {
		return ""
	}
	header, opens := strings.CutSuffix(strings.TrimRight(out.Text, " \t\r\n"), t.markers().open)
	// The opener becomes a control token, so it must not come from a message.
	if !opens || !own(out, len(header), len(out.Text)) {
		return ""
	}
	return out.Text[len(header):]
}

// decisive returns the messages that can decide how a prompt ends: the system message and the last user message, which
// may say /no_think, and the last exchange after that. So the cost does not grow with the conversation.
func decisive(messages []adapted) []adapted {
	user, reply := -1, -1
	for i, m := range slices.Backward(messages) {
		if m.Role == rollout.RoleUser {
			user = i
			break
		}
		if m.Role == rollout.RoleAssistant {
			reply = max(reply, i)
		}
	}
	if user < 0 {
		return messages
	}
	var out []adapted
	if messages[0].Role == rollout.RoleSystem {
		out = append(out, messages[0])
	}
	out = append(out, messages[user])
	return append(out, messages[max(user+1, reply):]...)
}
