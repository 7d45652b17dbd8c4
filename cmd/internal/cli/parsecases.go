package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"focus/internal/testkit/parsecases"
	"focus/parser"
	"focus/rollout"
)

// differing is a case whose result is not the expected one, as --json prints it.
type differing struct {
	Line        int                     `json:"line"`
	ID          string                  `json:"id"`
	Dialect     string                  `json:"dialect"`
	Note        string                  `json:"note,omitempty"`
	Differences []parsecases.Difference `json:"differences"`
	Text        string                  `json:"text"`
}

// check parses the cases of a file and compares the results.
func (f parseFlags) check(w io.Writer) error {
	if f.dialect != "" {
		if _, err := f.parser(f.dialect); err != nil {
			return refused(err)
		}
	}
	parsers := map[string]parser.Parser{}
	cases, bad := 0, 0
	for c, err := range parsecases.File(f.cases) {
		if err != nil {
			return refused(fmt.Errorf("--cases: %w", err))
		}
		if f.dialect != "" && c.Dialect != f.dialect {
			continue
		}
		p := parsers[c.Dialect]
		if p == nil {
			if p, err = f.parser(c.Dialect); err != nil {
				return refused(fmt.Errorf("--cases: %s: line %d: %w", f.cases, c.Line, err))
			}
			parsers[c.Dialect] = p
		}
		cases++
		r := byteReply(c.Text)
		r.Tools, r.Thinking = c.Tools, c.Start == parsecases.StartReasoning
		got := p.Parse(r)
		diffs := c.Compare(parsecases.Got{Status: got.Status, Attempts: got.Attempts, Message: got.Message, Before: parser.ContentBefore(p, r)})
		if len(diffs) == 0 {
			continue
		}
		bad++
		if err := f.show(w, differing{c.Line, c.ID, c.Dialect, c.Note, diffs, c.Text}); err != nil {
			return &exit{ExitBroke, err}
		}
	}
	switch {
	case cases == 0 && f.dialect != "":
		return refused(fmt.Errorf("--cases: %s has no case of dialect %s", f.cases, f.dialect))
	case cases == 0:
		return refused(fmt.Errorf("--cases: %s has no case", f.cases))
	}
	var err error
	if f.asJSON {
		err = json.NewEncoder(w).Encode(map[string]int{"cases": cases, "differ": bad})
	} else {
		_, err = fmt.Fprintf(w, "%d cases, %d differ\n", cases, bad)
	}
	if err != nil || bad > 0 {
		return &exit{ExitBroke, err}
	}
	return nil
}

// show prints a case that differs.
func (f parseFlags) show(w io.Writer, d differing) error {
	if f.asJSON {
		return json.NewEncoder(w).Encode(d)
	}
	_, err := fmt.Fprintf(w, "line %d, %s, %s: %s\n", d.Line, shown(d.ID), d.Dialect, safe(d.Note))
	for _, diff := range d.Differences {
		_, e := fmt.Fprintf(w, "  %s\n    got  %q\n    want %q\n", diff.What, diff.Got, diff.Want)
		err = errors.Join(err, e)
	}
	_, e := fmt.Fprintf(w, "  text %q\n\n", d.Text)
	return errors.Join(err, e)
}

// byteReply returns a text as a reply with one id for each byte.
func byteReply(text string) parser.Reply {
	r := parser.Reply{Text: text, Finish: rollout.FinishStop, Matched: parsecases.Stop}
	r.Tokens, r.Ends = parsecases.IDs(text)
	return r
}
