package parser

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"focus/internal/turn/template"
	"focus/rollout"
)

// Detect finds the dialect in which a model writes its tool calls. It renders a few
// replies with the chat template and returns the dialect that reads them correctly. If
// the template cannot write calls, the added tokens decide. If no dialect or more than
// one fits, the model's response template is used. Without one, the error says so. A response
// template that the job has supplied is always used.
func Detect(w template.Template) (Dialect, error) {
	spec, supplied := responseTemplate(w)
	if !supplied {
		if d, err := detectBuiltIn(w); err == nil || spec == "" {
			return d, err
		}
	}
	return detectDeclaredCalls(w)
}

// detectBuiltIn is [Detect] among the [Dialects].
func detectBuiltIn(w template.Template) (Dialect, error) {
	if w.DescribesCalls() {
		return Dialect{Name: "hermes", New: Hermes}, nil
	}
	written, err := samples(w)
	if err != nil {
		return Dialect{}, err
	}
	var fit []Dialect
	for _, d := range Dialects() {
		p := d.New().Abilities().calls()
		if p == nil {
			continue
		}
		if len(written) == 0 && p.known(w) && len(p.open.list) > 0 || len(written) > 0 && p.readsAll(written) {
			fit = append(fit, d)
		}
	}
	if len(fit) == 0 && len(written) > 0 {
		fit = fitMarked(w, written)
	}
	if len(fit) == 0 {
		return Dialect{}, noneFits(written)
	}
	return choose(w, fit)
}

// noneFits returns the error for a chat template that no dialect reads, with what to do.
func noneFits(written []sample) error {
	const advice = "set `tools: text` in `policy`. Then focus describes the tools to the model, and reads its calls with `parser: hermes`"
	if len(written) == 0 {
		return errors.New("no parser reads the tool calls of this chat template, because it writes none: " + advice +
			". If your prompts describe the tools, set `tools: prompt` and the parser of their form; `focus help reference/keys` lists the parsers")
	}
	return fmt.Errorf("no parser reads the tool calls of this chat template, such as %q: %s. Or describe the model's own form with `response_template` in `policy`", written[0].text, advice)
}

// choose removes dialects that another one covers ([Dialect.Within]), and those with
// markers that the model does not know. It returns the one that is left.
func choose(w template.Template, fit []Dialect) (Dialect, error) {
	all := slices.Clone(fit)
	drop := func(bad func(Dialect) bool) {
		if left := slices.DeleteFunc(slices.Clone(fit), bad); len(left) > 0 {
			fit = left
		}
	}
	drop(func(d Dialect) bool {
		return slices.ContainsFunc(all, func(other Dialect) bool { return other.Name == d.Within })
	})
	drop(func(d Dialect) bool {
		p := d.New().Abilities().calls()
		return !p.known(w) || p.think.Close != "" && !w.Knows(p.think.Close)
	})
	if len(fit) == 1 {
		return fit[0], nil
	}
	names := make([]string, len(fit))
	for i, d := range fit {
		names[i] = d.Name
	}
	return Dialect{}, fmt.Errorf("several parsers fit this chat template: name one with `parser:`, of %s", strings.Join(names, ", "))
}

// known reports whether the model knows all markers of the dialect's calls.
func (d *dialect) known(w template.Template) bool {
	marks := slices.Concat(d.open.list, d.marks)
	return !slices.ContainsFunc(marks, func(m string) bool { return !w.Knows(m) })
}

// sample is a reply and the text that a chat template writes for it.
type sample struct {
	want rollout.Message
	text string
	end  string
}

// samples returns replies with tool calls, as the chat template writes them. It skips a
// reply if the template refuses it or leaves out a call.
func samples(w template.Template) ([]sample, error) {
	call := func(id, word string) rollout.ToolCall {
		return rollout.ToolCall{ID: id, Name: template.LookUp.Name, Arguments: json.RawMessage(`{"word": "` + word + `", "count": 3}`)}
	}
	one, two := call("call00001", "gazelle"), call("call00002", "cobalt")
	var out []sample
	var refused error
	for _, m := range []rollout.Message{
		{ToolCalls: []rollout.ToolCall{one}},
		{Content: "Looking.", ToolCalls: []rollout.ToolCall{one}},
		{ToolCalls: []rollout.ToolCall{one, two}},
		{Reasoning: "Hm, a word.", ToolCalls: []rollout.ToolCall{one}},
	} {
		m.Role = rollout.RoleAssistant
		written, err := w.Sample([]rollout.Message{rollout.User("What is this?"), m}, []rollout.ToolSchema{template.LookUp})
		if err != nil {
			refused = err
			continue
		}
		if written.Guessed || slices.ContainsFunc(m.ToolCalls, func(c rollout.ToolCall) bool {
			return !strings.Contains(written.Text, c.Name) || !strings.Contains(written.Text, wordOf(c))
		}) {
			continue
		}
		out = append(out, sample{m, written.Text, written.End})
	}
	if len(out) == 0 && refused != nil {
		return nil, refused
	}
	return out, nil
}

func wordOf(c rollout.ToolCall) string {
	var arguments struct{ Word string }
	_ = json.Unmarshal(c.Arguments, &arguments)
	return arguments.Word
}

// readsAll reports whether the dialect reads every sample correctly.
func (d *dialect) readsAll(written []sample) bool {
	for _, s := range written {
		// The prompt may have opened the reasoning, and then the history does not show
		// the opening marker.
		if !d.reads(s, false) && !d.reads(s, true) {
			return false
		}
	}
	return true
}

func (d *dialect) reads(s sample, thinking bool) bool {
	r := Finished(s.text, s.end)
	r.Tools, r.Thinking = []rollout.ToolSchema{template.LookUp}, thinking
	got := d.Parse(r)
	calls := got.Message.ToolCalls
	if len(calls) != len(s.want.ToolCalls) || !s.matches(got.Message) {
		return false
	}
	for i, c := range calls {
		if c.Name != s.want.ToolCalls[i].Name || !sameJSON(c.Arguments, s.want.ToolCalls[i].Arguments) {
			return false
		}
	}
	return true
}

// matches reports whether a message has exactly the text that the template wrote for the
// sample. Text beside a call may count as reasoning.
func (s sample) matches(got rollout.Message) bool {
	reasoning, content := s.want.Reasoning, s.want.Content
	if !strings.Contains(s.text, reasoning) {
		reasoning = ""
	}
	if !strings.Contains(s.text, content) {
		content = ""
	}
	got.Content = trim(got.Content) // a template can write a space before it
	return got.Reasoning == reasoning && got.Content == content || reasoning == "" && got.Reasoning == content && got.Content == ""
}

// sameJSON compares small values of these samples.
func sameJSON(a, b json.RawMessage) bool {
	var x, y map[string]any
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	return reflect.DeepEqual(x, y)
}

// Finished returns a reply with this text that ended by a stop token; end is the text of
// that token.
func Finished(text, end string) Reply {
	return Reply{
		Text: text + end, Tokens: []rollout.TokenID{0, 1}, Ends: []int{len(text), len(text) + len(end)},
		Finish: rollout.FinishStop, Matched: 1,
	}
}
