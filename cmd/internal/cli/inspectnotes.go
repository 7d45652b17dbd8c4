package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/view"
	"focus/cmd/internal/cli/view/worddiff"
	"focus/dataset"
	"focus/rollout"
)

// notesJSON is an entry of `focus inspect --notes --json`.
type notesJSON struct {
	// Turn is null if it is not known, and Text if it needs the tokenizer.
	Turn      *int    `json:"turn"`
	Text      *string `json:"text"`
	Rejected  bool    `json:"rejected"`
	Issue     string  `json:"issue"`
	Truncated bool    `json:"truncated"`
	// Dropped and Added have one text for each run of consecutive words.
	Dropped []string `json:"dropped"`
	Added   []string `json:"added"`
}

func inspectNotes(c *cobra.Command, run *dataset.Run, id, model string, asJSON bool) error {
	rows, err := run.Rollout(id)
	if err != nil {
		return refused(err)
	}
	decode, err := notesDecoder(c, run, model)
	if err != nil {
		return refused(err)
	}
	notes, err := view.NotesOf(rows, decode)
	if err != nil {
		return &exit{ExitBroke, err}
	}
	if asJSON {
		err = printJSON(c.OutOrStdout(), notesAsJSON(notes))
	} else {
		err = printNotes(c.OutOrStdout(), rows[0].RolloutID, notes)
	}
	if err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

// notesDecoder returns nil if the run's tokenizer is not known.
func notesDecoder(c *cobra.Command, run *dataset.Run, model string) (func([]rollout.TokenID) string, error) {
	tok, err := tokenizerOf(c, run, model)
	if tok == nil {
		return nil, err
	}
	return view.PlainDecoder(tok), err
}

func notesAsJSON(notes []view.Note) []notesJSON {
	out := []notesJSON{}
	for _, n := range notes {
		changes := n.Changes()
		entry := notesJSON{
			Rejected: n.Rejected, Issue: n.Issue, Truncated: n.Truncated,
			Dropped: textsOfKind(changes, worddiff.Dropped), Added: textsOfKind(changes, worddiff.Added),
		}
		if n.Turn > 0 {
			entry.Turn = &n.Turn
		}
		if !n.Unknown {
			entry.Text = &n.Text
		}
		out = append(out, entry)
	}
	return out
}

func textsOfKind(changes []worddiff.Piece, kind worddiff.Kind) []string {
	texts := []string{}
	for _, p := range changes {
		if p.Kind == kind {
			texts = append(texts, strings.TrimSpace(p.Text))
		}
	}
	return texts
}

// printNotes begins each line of the model's text with a mark, so that no text can pass for a line of focus.
func printNotes(w io.Writer, id rollout.RolloutID, notes []view.Note) error {
	var b strings.Builder
	if len(notes) == 0 {
		fmt.Fprintf(&b, "rollout %s has no notes\n", id)
	}
	for i, n := range notes {
		if i > 0 {
			b.WriteString("\n")
		}
		changes := n.Changes()
		fmt.Fprintf(&b, "%s: %s\n", notesHeading(n), n.Summary(changes))
		for line := range strings.Lines(n.Text) {
			fmt.Fprintf(&b, "  | %s\n", safe(strings.TrimSuffix(line, "\n")))
		}
		if n.Since == 0 {
			continue
		}
		if dropped := textsOfKind(changes, worddiff.Dropped); len(dropped) > 0 {
			fmt.Fprintf(&b, "  - %s\n", onOneLine(strings.Join(dropped, " … ")))
		}
		if added := textsOfKind(changes, worddiff.Added); len(added) > 0 {
			fmt.Fprintf(&b, "  + %s\n", onOneLine(strings.Join(added, " … ")))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func notesHeading(n view.Note) string {
	heading := fmt.Sprint("notes ", n.Number)
	if n.Turn > 0 {
		heading += fmt.Sprint(", turn ", n.Turn)
	}
	if n.Truncated {
		heading += ", truncated"
	}
	if n.Rejected {
		heading += ", REJECTED"
	}
	if n.Issue != "" {
		heading += " (" + onOneLine(n.Issue) + ")"
	}
	return heading
}

func onOneLine(text string) string { return safe(strings.Join(strings.Fields(text), " ")) }
