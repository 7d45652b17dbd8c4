// Package readback writes a reply with a model's chat template, and reads it with a parser as if the model had
// sampled it. A job does that before it starts, and so does focus doctor.
//
// The package asks no server. It cannot know whether a model really writes what its template shows.
package readback

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"focus/internal/turn/template"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// Answer and Thought are the texts of the replies that [Model.Check] writes. They contain no marker.
const (
	Answer  = "An owl is a bird."
	Thought = "I need to look a word up."
)

// Model is a policy's abilities with the parser of its replies.
type Model struct {
	Can    policy.Abilities
	Parser parser.Parser
	// Tools are those of the prompt.
	Tools []rollout.ToolSchema
	// Stop has the strings that end a reply. They stay in its text.
	Stop []string
}

// Misreading is a reply from which a parser takes another text than [Answer].
type Misreading struct {
	// Reply is the text of the sampled ids, and Got the answer that the parser returns.
	Reply, Got string
	// reasoning is that of the reply: [Thought] or empty.
	reasoning string
}

func (m *Misreading) String() string {
	return fmt.Sprintf("the answer in the reply %.200q is read as %.200q", m.Reply, m.Got)
}

// With returns m with the parser that the agent loop makes of a given one, which may be nil.
func (m Model) With(given parser.Parser) (Model, error) {
	chosen, _, err := parser.Choose(given, m.Can.Template, len(m.Tools) > 0)
	if err != nil {
		return m, err
	}
	m.Parser, err = parser.Fit(chosen, m.Can.Template)
	return m, err
}

// Check reads an answer without and with reasoning. It returns nil if both are read correctly, and also if the
// policy does not show how its model writes them.
func (m Model) Check() *Misreading {
	if m.Can.Template == nil || m.Can.Encode == nil || m.Can.Decode == nil || len(m.Can.StopIDs) == 0 {
		return nil
	}
	// Some models write an answer in another form if no reasoning comes before it.
	return cmp.Or(m.check(""), m.check(Thought))
}

func (m Model) check(reasoning string) *Misreading {
	w, shown := m.written(reasoning)
	if !shown {
		return nil
	}
	reply := m.sampled(w, reasoning)
	got := m.Parser.Parse(reply).Message.Content
	if strings.TrimSpace(got) == Answer {
		return nil
	}
	// If the history does not continue the prompt, it does not show how a reply begins. With thinking turned off,
	// Qwen3's prompt has closed the reasoning that its history still shows.
	if w.Lead != "" && !reply.Thinking && !endsWithMarker(got) {
		return nil
	}
	return &Misreading{Reply: reply.Text, Got: got, reasoning: reasoning}
}

// written returns [Answer] as the chat template writes it.
func (m Model) written(reasoning string) (w policy.Written, shown bool) {
	answer := rollout.Message{Role: rollout.RoleAssistant, Reasoning: reasoning, Content: Answer}
	w, err := m.Can.Template.Sample([]rollout.Message{rollout.User("What is an owl?"), answer}, m.Tools)
	return w, err == nil && strings.Contains(w.Text, Answer)
}

// endsWithMarker reports whether one word follows [Answer]. Sentences are a part of the prompt: Llama Guard's
// template puts its instruction after the conversation.
func endsWithMarker(text string) bool {
	_, rest, _ := strings.Cut(text, Answer)
	return len(strings.Fields(rest)) == 1
}

// sampled returns a reply as the agent loop would give it to the parser.
func (m Model) sampled(w policy.Written, reasoning string) parser.Reply {
	reply := parser.Reply{Finish: rollout.FinishStop, Tools: m.Tools, Prompt: w.Prompt, Thinking: parser.Thinks(m.Parser, w.Prompt)}
	text := m.untilStop(m.After(w.Prompt, reasoning, w.Text))
	reply.Tokens = m.IDs(text, w.End)
	reply.Matched = reply.Tokens[len(reply.Tokens)-1]
	reply.Text, reply.Ends = m.Can.Decode(reply.Tokens)
	return reply
}

// untilStop cuts a text after the first stop string that follows [Answer].
func (m Model) untilStop(text string) string {
	from := strings.Index(text, Answer) + len(Answer)
	for _, stop := range m.Stop {
		if at := strings.Index(text[from:], stop); at >= 0 {
			text = text[:from+at+len(stop)]
		}
	}
	return text
}

// Advice says what to set against a misreading that [Model.Check] has found.
func (m Model) Advice(bad *Misreading) string { return m.cure(bad) + m.UnusedResponseTemplate() }

// supplied is a chat template whose response template counts as the job's, so that a parser must take it.
type supplied struct {
	template.Template
	spec string
}

func (s supplied) ResponseTemplate() (string, bool) { return s.spec, true }

// UnusedResponseTemplate says why the response template of the tokenizer cannot read the replies, as a sentence for the
// end of a message. It is empty if there is no such template, or if nothing is wrong with it.
func (m Model) UnusedResponseTemplate() string {
	declares, ok := m.Can.Template.(template.Declares)
	if !ok {
		return ""
	}
	spec, ofJob := declares.ResponseTemplate()
	if spec == "" || ofJob {
		return ""
	}
	const cannot = ". The response_template in tokenizer_config.json cannot be used: %s. Correct it there, or in a copy under `policy.response_template`"
	own, _, err := parser.Choose(nil, supplied{m.Can.Template, spec}, false)
	if err != nil {
		_, why, _ := strings.Cut(err.Error(), "policy.response_template: ")
		return fmt.Sprintf(cannot, why)
	}
	m.Parser = own
	if bad := m.Check(); bad != nil {
		return fmt.Sprintf(cannot, "with it, "+bad.String())
	}
	return ""
}

func (m Model) cure(bad *Misreading) string {
	w, _ := m.written(bad.reasoning)
	helps := func(given parser.Parser) bool {
		other, err := m.With(given)
		if err != nil {
			return false
		}
		got := other.Parser.Parse(other.sampled(w, bad.reasoning)).Message.Content
		return strings.TrimSpace(got) == Answer && other.Check() == nil
	}
	if helps(nil) {
		return "Remove `parser` from the job, and one that fits is chosen"
	}
	// With tools, a parser that reads the answer may still miss the calls.
	if len(m.Tools) == 0 {
		for _, d := range parser.Dialects() {
			if helps(d.New()) {
				return "Set `parser: " + d.Name + "`"
			}
		}
	}
	return "Describe the model's replies with `policy.response_template`; see `focus help models`"
}

// After returns what the model writes after a prompt, given the text of the reply in the history. If the prompt has
// opened the reasoning, the reply begins with reasoning and the marker that closes it.
func (m Model) After(prompt, reasoning, text string) string {
	end := m.Parser.Abilities().Reasoning.Close
	switch {
	case end == "" || !parser.Thinks(m.Parser, prompt):
		return text
	case strings.HasPrefix(strings.TrimSpace(text), end):
		return reasoning + text
	case strings.Contains(text, end):
		return text
	}
	return reasoning + end + text
}

// IDs returns the ids of a reply, with the token that ends it. end is the one that the chat template writes.
func (m Model) IDs(text, end string) []rollout.TokenID {
	ids := m.Can.Encode(text)
	isStop := func(id rollout.TokenID) bool { return slices.Contains(m.Can.StopIDs, id) }
	if i := slices.IndexFunc(ids, isStop); i >= 0 {
		return ids[:i+1] // a server ends the reply there
	}
	if last := m.Can.Encode(end); len(last) == 1 && isStop(last[0]) {
		return append(ids, last[0])
	}
	return append(ids, m.Can.StopIDs[0])
}
