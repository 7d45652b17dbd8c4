package parser

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/turn/template"
	"focus/parser/internal/response"
	"focus/rollout"
)

// declaredName is the name that [Choose] gives the parser of a response template.
const declaredName = "response_template"

var errOtherAnswers = errors.New("it does not read an answer as the chat template writes it")

// responseTemplate returns the response template of a model, and whether its job has supplied it.
func responseTemplate(w template.Template) (spec string, supplied bool) {
	if declares, ok := w.(template.Declares); ok {
		return declares.ResponseTemplate()
	}
	return "", false
}

// detectDeclared returns the parser that follows a model's response template, as a dialect.
func detectDeclared(w template.Template) (Dialect, error) {
	spec, supplied := responseTemplate(w)
	t, err := response.Load([]byte(spec))
	if err != nil {
		return Dialect{}, declaredError(w, err)
	}
	d := newDeclared(t, w)
	// The tokenizer's own response template is tried on an answer first. The tokenizer may have been saved with another
	// chat template than the one for which its response template was written.
	if !supplied && !readsAnswers(d, w) {
		return Dialect{}, declaredError(w, errOtherAnswers)
	}
	return Dialect{Name: declaredName, New: func() Parser { return d }}, nil
}

// detectDeclaredCalls returns the parser that follows a model's response template, for a job with tools. It returns an
// error unless that parser reads the calls that the chat template writes.
func detectDeclaredCalls(w template.Template) (Dialect, error) {
	found, err := detectDeclared(w)
	if err != nil {
		return Dialect{}, err
	}
	p := found.New()
	if !slices.Contains(p.Abilities().Kinds, rollout.ActionToolCalls) {
		return Dialect{}, declaredError(w, errors.New("it has no field tool_calls"))
	}
	written, err := samples(w)
	if err != nil {
		return Dialect{}, err
	}
	for _, s := range written {
		r := Finished(s.text, s.end)
		r.Tools = []rollout.ToolSchema{template.LookUp}
		plain := p.Parse(r)
		// The reply is parsed a second time as if the prompt had opened the reasoning, which some templates do.
		r.Thinking = true
		if !sameCalls(plain.Message.ToolCalls, s.want.ToolCalls) && !sameCalls(p.Parse(r).Message.ToolCalls, s.want.ToolCalls) {
			return Dialect{}, declaredError(w, fmt.Errorf("it does not read the tool calls of the chat template, such as %q", s.text))
		}
	}
	return found, nil
}

func sameCalls(got, want []rollout.ToolCall) bool {
	return slices.EqualFunc(got, want, func(a, b rollout.ToolCall) bool {
		return a.Name == b.Name && sameJSON(a.Arguments, b.Arguments)
	})
}

// declaredError adds to an error where the faulty response template comes from, and what the user can do.
func declaredError(w template.Template, err error) error {
	if _, supplied := responseTemplate(w); supplied {
		return fmt.Errorf("policy.response_template: %w", err)
	}
	return fmt.Errorf("response_template in tokenizer_config.json: %w; set `response_template` in `policy` to another one or to {}, or name a parser with `parser:`", err)
}

// needsDeclared reports whether the replies of a model without tools must be parsed by its response template. d and err
// are the results of [Detect].
func needsDeclared(p Parser, w template.Template, d Dialect, err error) bool {
	spec, supplied := responseTemplate(w)
	if spec == "" || supplied {
		return supplied
	}
	usual := Text()
	if err == nil && d.Name != declaredName {
		// A built-in dialect that reads the calls of the chat template is kept. One that was chosen only by the
		// tokenizer's added tokens must first show that it reads answers.
		written, _ := samples(w)
		if _, err := detectDeclared(w); err != nil || len(written) > 0 {
			return false
		}
		usual = inWords(d.New())
	}
	// A model keeps its usual parser if that reads its answers, or if the job has set the markers of its reasoning.
	text, err := Configured(p, usual)
	if err != nil || text.Abilities().marked {
		return false
	}
	text, err = Fit(text, w)
	if err == nil && readsAnswers(text, w) {
		return false
	}
	// A response template that cannot read the chat template's answers is ignored. It is no help, and must not stop a
	// job that runs without it.
	_, err = detectDeclared(w)
	return !errors.Is(err, errOtherAnswers)
}

// readsAnswers reports whether a parser finds exactly the answer in the replies that the chat template writes, with and
// without reasoning.
func readsAnswers(p Parser, w template.Template) bool {
	const answer = "It is one."
	for _, reasoning := range []string{"", "Hm, a word."} {
		reply := rollout.Message{Role: rollout.RoleAssistant, Reasoning: reasoning, Content: answer}
		s, err := w.Sample([]rollout.Message{rollout.User("What is this?"), reply}, nil)
		if err != nil {
			continue
		}
		r := Finished(s.Text, s.End)
		// A template that opens the reasoning in the prompt may leave it out of a finished reply.
		r.Thinking = Thinks(p, s.Prompt) && strings.Contains(s.Text, p.Abilities().Reasoning.Close)
		if trim(p.Parse(r).Message.Content) != answer {
			return false
		}
	}
	return true
}

// newDeclared returns the parser of a response template for the prompts of a chat template.
func newDeclared(t *response.Template, w template.Template) Parser {
	// An error is ignored here. If the chat template refuses this conversation, the first prompt of the job reports it.
	s, _ := w.Sample([]rollout.Message{rollout.User("What is this?"), rollout.Assistant("It is one.")}, nil)
	d := &dialect{open: newMarkers(), declared: true}
	lead, _ := t.Lead(s.Prompt)
	marks := declaredMarks(t.Reasoning, w)
	switch {
	case marks.Close == "":
	case strings.HasSuffix(trim(s.Prompt), trim(marks.Open)):
		// The prompt opens the reasoning. But a request can switch the reasoning off, so Reply.Thinking decides for
		// each reply, and not this sample prompt.
		d.think = marks
		lead = ""
	case closesOnlyReasoning(t, marks.Close):
		d.think = marks
	default:
		// The reasoning is a message of its own, as for gpt-oss.
		d.thought = marks
	}
	d.read = declared{t, lead}.read
	if t.Calls == nil {
		return inWords(d)
	}
	return d
}

// declaredMarks returns the text that opens the reasoning, and the text between the reasoning and the answer. Stop
// strings and prefills need them as plain texts, and a response template may only have patterns.
func declaredMarks(f *response.Field, w template.Template) Reasoning {
	if f == nil {
		return Reasoning{}
	}
	open, closing, err := w.Reasoning()
	if err != nil || open == "" {
		open, closing = f.OpenText, f.CloseText
	}
	if trim(open) == "" || trim(closing) == "" {
		return Reasoning{}
	}
	return Reasoning{Open: open, Close: closing}
}

// closesOnlyReasoning reports whether a text is the closing marker of the reasoning, and of no other field.
func closesOnlyReasoning(t *response.Template, text string) bool {
	for _, f := range t.Fields {
		closes := false
		if f.Close != nil {
			m, ok := f.Close.In(text).At(0)
			closes = ok && m.End == len(text)
		}
		if closes != (f == t.Reasoning) {
			return false
		}
	}
	return true
}
