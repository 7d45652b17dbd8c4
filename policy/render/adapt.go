package render

import (
	"encoding/json"
	"slices"
	"strings"

	"focus/internal/turn/content"
	"focus/rollout"
)

// Tools says how the model is told about the tools, and how calls and results are written
// in the conversation.
type Tools string

const (
	// ToolsByTemplate uses the chat template. The default.
	ToolsByTemplate Tools = "template"
	// ToolsAsText is for templates that cannot show tools. focus describes the tools and
	// the form of a call in the first message, in Hermes form. Results are user messages.
	ToolsAsText Tools = "text"
	// ToolsInPrompt is for tasks whose own prompts describe the tools and the form of a
	// call. Calls and results are written by the template, or as text if the template
	// cannot.
	ToolsInPrompt Tools = "prompt"
)

// NoToolsError says that a chat template cannot be used for tasks with tools.
type NoToolsError struct {
	// Why is the error of the template, or what the template leaves out.
	Why string
}

func (e *NoToolsError) Error() string {
	return "it cannot show tools to the model: " + e.Why +
		". Set policy.tools to `text` (focus describes the tools) or `prompt` (your own prompts do)."
}

// takesTools returns a [NoToolsError] if the template cannot show tools.
func (t *Template) takesTools() error {
	l := t.limits
	if t.hidesTools() || l.tools && l.results {
		return nil
	}
	why := "it leaves out the results of tools"
	switch {
	case l.refusal != nil:
		why = strings.TrimPrefix(l.refusal.Error(), "chat template: ")
	case !l.tools:
		why = "it leaves out the descriptions of tools"
	}
	return &NoToolsError{why}
}

// hidesTools reports whether the template gets no tools, because the messages describe them.
func (t *Template) hidesTools() bool { return t.tooling == ToolsAsText || t.tooling == ToolsInPrompt }

// asText reports whether calls and results are written as text.
func (t *Template) asText() bool {
	return t.tooling == ToolsAsText || t.tooling == ToolsInPrompt && (t.limits.calls == 0 || !t.limits.results)
}

// adapted is a message in a form that the template accepts.
type adapted struct {
	rollout.Message
	// from is the index of the original message.
	from int
}

// adapt changes a conversation so that the template accepts all of it. It joins messages
// if the template refuses two in a row, and writes calls and their ids in the form that
// the template expects.
//
// The form of a message depends only on the messages before it. So the beginning of a
// conversation does not change when messages are added. There are two exceptions: a user
// message may be joined to the message before it, and if calls are written one by one,
// each is followed by its result.
//
// If keep is not nil, messages for which it is false are counted but not written.
func (t *Template) adapt(messages []rollout.Message, schemas []rollout.ToolSchema, keep []bool) []adapted {
	kept := len(messages)
	for _, k := range keep {
		if !k {
			kept--
		}
	}
	a := adapter{t: t, out: make([]adapted, 0, kept+1)}
	if t.tooling == ToolsAsText && len(schemas) > 0 {
		a.tools = toolsText(schemas)
	}
	for i := 0; i < len(messages); i++ {
		if keep != nil && !keep[i] {
			a.skip(&messages[i])
			continue
		}
		m := messages[i]
		switch {
		case m.Role == rollout.RoleSystem && (t.limits.noSystem || i == 0 && a.tools != ""):
			a.system = join(a.system, m.Content)
			a.move(m.Pictures)
			if !t.limits.noSystem {
				a.flush(i)
			}
		case m.Role == rollout.RoleSystem && len(m.Pictures) > 0 && a.moves(t.pictures.inSystem):
			a.move(m.Pictures)
			m.Pictures = nil
			a.user(m, i)
		case m.Role == rollout.RoleAssistant:
			a.flush(i)
			a.flushPictures(i - 1)
			i += a.reply(messages, i)
		case m.Role == rollout.RoleTool:
			a.result(m, i)
		default:
			a.user(m, i)
		}
	}
	a.flush(len(messages) - 1)
	a.flushPictures(len(messages) - 1)
	return a.out
}

type adapter struct {
	t   *Template
	out []adapted
	// system and tools are texts that will be part of the next message.
	system, tools string
	// moved has the pictures that the template cannot show where they are. They begin the next user message.
	moved rollout.Message
	// calls is the number of calls so far. ids are the ids that the model wrote, if the
	// template needs different ids. open are the calls of the last reply that have no
	// result yet.
	calls int
	ids   map[string]bool
	open  []callID
	// written is true if the calls of the last reply are part of its text.
	written bool
}

// callID is the id of a call: was in the conversation, is for the template.
type callID struct{ was, is string }

// waiting returns the texts for the next message, and clears them.
func (a *adapter) waiting() string {
	text := join(a.system, a.tools)
	a.system, a.tools = "", ""
	return text
}

// flush writes those texts as a message of their own.
func (a *adapter) flush(at int) {
	text := a.waiting()
	if text == "" {
		return
	}
	if a.t.limits.noSystem {
		a.user(rollout.User(text), max(0, at))
		return
	}
	a.out = append(a.out, adapted{rollout.System(text), max(0, at)})
}

func join(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "\n\n")
}

// moves reports whether the pictures of a message go to the next user message. Marks get their pictures in the
// order of the messages, so one that the template would show must not overtake one that has moved.
func (a *adapter) moves(shown bool) bool { return !shown || len(a.moved.Pictures) > 0 }

func (a *adapter) move(pictures []rollout.PlacedPicture) {
	for _, p := range pictures {
		a.moved = a.moved.WithPicture(p.Picture)
	}
}

// flushPictures writes the moved pictures as a user message of their own.
func (a *adapter) flushPictures(at int) {
	if len(a.moved.Pictures) > 0 {
		a.user(rollout.User(""), at)
	}
}

// user adds a user message, or joins it to the message before.
func (a *adapter) user(m rollout.Message, i int) {
	if !a.t.limits.noSystem {
		a.flush(i)
	}
	before := rollout.User(a.waiting())
	if m.Role == rollout.RoleUser {
		before = before.WithContentOf(a.moved)
		a.moved = rollout.Message{}
	}
	joined := content.JoinMessages(before, m)
	m.Content, m.Pictures = joined.Content, joined.Pictures
	if n := len(a.out); n > 0 && m.Role == rollout.RoleUser {
		last := &a.out[n-1]
		if a.t.limits.joinsUserTo(last.Role) {
			last.Message = content.JoinMessages(last.Message, m)
			return
		}
	}
	a.out = append(a.out, adapted{m, i})
}

func (a *adapter) result(m rollout.Message, i int) {
	if a.t.asText() || a.written && !a.t.limits.strayResults {
		text := rollout.User("<tool_response>\n").WithContentOf(m)
		text.Content += "\n</tool_response>"
		a.user(text, i)
		return
	}
	if a.moves(a.t.pictures.inResults) {
		a.move(m.Pictures)
		m.Pictures = nil
	}
	// Calls with the same id, or without one, get their results in order.
	if k := slices.IndexFunc(a.open, func(c callID) bool { return c.was == m.ToolCallID }); k >= 0 {
		m.ToolCallID = a.open[k].is
		a.open = slices.Delete(a.open, k, k+1)
	}
	a.out = append(a.out, adapted{m, i})
}

// reply adds an assistant message. It returns how many of the results after it were added
// too.
func (a *adapter) reply(messages []rollout.Message, i int) int {
	m, l := messages[i], a.t.limits
	a.open, a.written = a.open[:0], false
	if len(m.ToolCalls) == 0 {
		if l.empty != "" && strings.TrimSpace(m.Content) == "" {
			m.Content = l.empty
		}
		a.out = append(a.out, adapted{m, i})
		return 0
	}
	m.ToolCalls = a.named(m.ToolCalls)
	tooMany := l.calls == 1 && len(m.ToolCalls) > 1
	if a.t.asText() || l.calls == 0 || tooMany && len(m.Sampled) > 0 || !readable(m.ToolCalls) {
		a.written = true
		a.out = append(a.out, adapted{a.t.written(m), i})
		return 0
	}
	if l.noBothBesideCalls && m.Content != "" {
		m.Reasoning = ""
	}
	if l.noWordsBesideCalls || m.Content == "" {
		m.Content = l.emptyBesideCalls
	}
	if !tooMany {
		a.out = append(a.out, adapted{m, i})
		return 0
	}
	return a.oneByOne(m, messages, i)
}

// oneByOne writes a message with several calls as one message per call, each followed by
// its result.
func (a *adapter) oneByOne(m rollout.Message, messages []rollout.Message, i int) int {
	results := 0
	for k, c := range m.ToolCalls {
		one := m
		one.ToolCalls = []rollout.ToolCall{c}
		if k > 0 {
			one.Content, one.Reasoning = a.t.limits.emptyBesideCalls, ""
		}
		a.out = append(a.out, adapted{one, i})
		if at := i + 1 + k; at < len(messages) && messages[at].Role == rollout.RoleTool && results == k {
			a.result(messages[at], at)
			results++
		}
	}
	return results
}

// written returns a reply with its calls as text. The text is the one that the policy
// sampled, or the Hermes form if the reply was not sampled.
func (t *Template) written(m rollout.Message) rollout.Message {
	out := rollout.Message{Role: m.Role, Sampled: m.Sampled}
	if ids := m.Sampled; len(ids) > 0 {
		if slices.Contains(t.turns.stops, ids[len(ids)-1]) {
			ids = ids[:len(ids)-1]
		}
		out.Content = whole(string(t.enc.AppendBytes(nil, ids)))
		return out
	}
	out.Reasoning, out.Content = m.Reasoning, m.Content
	for _, c := range m.ToolCalls {
		name, _ := json.Marshal(c.Name)
		arguments := string(c.Arguments)
		if strings.TrimSpace(arguments) == "" {
			arguments = "{}"
		}
		out.Content = strings.TrimPrefix(out.Content+"\n<tool_call>\n{\"name\": "+string(name)+", \"arguments\": "+arguments+"}\n</tool_call>", "\n")
	}
	return out
}

// readable reports whether all arguments are JSON objects. Templates expect nothing else.
func readable(calls []rollout.ToolCall) bool {
	return !slices.ContainsFunc(calls, func(c rollout.ToolCall) bool {
		text := strings.TrimSpace(string(c.Arguments))
		return text != "" && (text[0] != '{' || !json.Valid([]byte(text)))
	})
}

// skip counts the calls of a message that is left out.
func (a *adapter) skip(m *rollout.Message) {
	for _, c := range m.ToolCalls {
		a.keepsID(c)
		a.calls++
	}
}

// keepsID reports whether a call keeps its id. An id that the model wrote is kept if the
// template accepts its form, because the model knows the call by this id. If the template
// finds results by their id, a repeated id is replaced. Ids such as call_0 are always
// replaced, because the parser uses them again in each reply.
func (a *adapter) keepsID(c rollout.ToolCall) bool {
	form := a.t.limits.ids
	if numbered(c.ID) || a.ids[c.ID] || !form.takes(c.Name, c.ID) {
		return false
	}
	if form == anyID {
		if a.ids == nil {
			a.ids = map[string]bool{}
		}
		a.ids[c.ID] = true
	}
	return true
}

// named gives an id to each call that cannot keep its own. It numbers the calls of the
// whole conversation.
func (a *adapter) named(calls []rollout.ToolCall) []rollout.ToolCall {
	calls = slices.Clone(calls)
	for k := range calls {
		c, was := &calls[k], calls[k].ID
		if !a.keepsID(*c) {
			c.ID = a.t.limits.ids.make(c.Name, a.calls)
		}
		a.calls++
		a.open = append(a.open, callID{was, c.ID})
	}
	return calls
}

// numbered reports whether the parser made the id, such as call_0.
func numbered(id string) bool {
	n, ok := strings.CutPrefix(id, "call_")
	return ok && n != "" && len(n) < 5 && strings.Trim(n, "0123456789") == ""
}

// toolsText returns the description of the tools and of the form of a call, for the
// model.
func toolsText(schemas []rollout.ToolSchema) string {
	var b strings.Builder
	b.WriteString("You can call these tools:\n")
	for _, s := range schemas {
		line, err := toolJSON(s)
		if err != nil {
			line = s.Name
		}
		b.WriteString(line + "\n")
	}
	b.WriteString("\nTo call a tool, write a JSON object with its name and its arguments between these tags:\n" +
		"<tool_call>\n{\"name\": \"NAME\", \"arguments\": {\"KEY\": \"VALUE\"}}\n</tool_call>\n" +
		"You may write several calls in one reply. The results come in the next message, between <tool_response> tags.")
	return b.String()
}
