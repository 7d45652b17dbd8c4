package cli

import (
	"fmt"
	"io"
	"strings"

	"focus/dataset"
	"focus/parser"
	"focus/rollout"
)

// parsed is what parse prints.
type parsed struct {
	Status    rollout.ParseStatus `json:"status"`
	Reasoning string              `json:"reasoning"`
	Content   string              `json:"content"`
	Calls     []rollout.ToolCall  `json:"calls"`
	// Attempts have positions in bytes.
	Attempts []dataset.AttemptInfo `json:"attempts"`
	// Feedback is the message that the model gets after a reply that cannot be read.
	Feedback string `json:"feedback,omitempty"`
}

func reading(p parser.Parsed) parsed {
	out := parsed{
		Status: p.Status, Reasoning: p.Message.Reasoning, Content: p.Message.Content,
		Calls: append([]rollout.ToolCall{}, p.Message.ToolCalls...), Attempts: []dataset.AttemptInfo{},
	}
	for _, a := range p.Attempts {
		out.Attempts = append(out.Attempts, dataset.AttemptInfo{
			Status: a.Status, Name: a.Call.Name, Start: a.Span.Start, End: a.Span.End, Reason: a.Reason, Accepted: a.Accepted,
		})
	}
	if failed, ok := p.Action.(rollout.Invalid); ok {
		out.Feedback = failed.Feedback
	}
	return out
}

// write prints for a person.
func (p parsed) write(w io.Writer, text string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "status %s\n", p.Status)
	part := func(name, text string) {
		if text != "" {
			fmt.Fprintf(&b, "\n%s\n  %s\n", name, strings.ReplaceAll(text, "\n", "\n  "))
		}
	}
	part("reasoning", p.Reasoning)
	part("content", p.Content)
	var calls []string
	for _, c := range p.Calls {
		calls = append(calls, fmt.Sprintf("%s %s (id %s)", c.Name, c.Arguments, c.ID))
	}
	part("calls", strings.Join(calls, "\n"))
	var attempts []string
	for _, a := range p.Attempts {
		var line strings.Builder
		fmt.Fprintf(&line, "bytes %d to %d: %s", a.Start, a.End, a.Status)
		if a.Name != "" {
			line.WriteString(", " + a.Name)
		}
		if a.Reason != "" {
			fmt.Fprintf(&line, ", %s: %q", a.Reason, text[a.Start:min(a.End, len(text))])
		}
		for _, l := range a.Accepted {
			line.WriteString(", accepted by " + string(l))
		}
		attempts = append(attempts, line.String())
	}
	part("attempts", strings.Join(attempts, "\n"))
	part("message to the model", p.Feedback)
	_, err := io.WriteString(w, safe(b.String()))
	return err
}
