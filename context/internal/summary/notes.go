package summary

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Notes are notes in JSON: one object with exactly these keys.
type Notes struct {
	// Facts are findings with their sources.
	Facts []string `json:"facts"`
	// Done is what was finished.
	Done []string `json:"done"`
	// Open is what is still to be decided or done.
	Open []string `json:"open"`
	// Next is the step to take now; not empty.
	Next string `json:"next"`
}

// ParseNotes parses notes and accepts no unknown keys. The model reads its error.
func ParseNotes(text string) (Notes, error) {
	var n struct {
		Facts *[]string `json:"facts"`
		Done  *[]string `json:"done"`
		Open  *[]string `json:"open"`
		Next  *string   `json:"next"`
	}
	dec := json.NewDecoder(strings.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&n); err != nil {
		return Notes{}, malformed(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return Notes{}, errors.New("there is text after the object")
	}
	var missing []string
	for _, f := range []struct {
		key string
		has bool
	}{{"facts", n.Facts != nil}, {"done", n.Done != nil}, {"open", n.Open != nil}, {"next", n.Next != nil}} {
		if !f.has {
			missing = append(missing, f.key)
		}
	}
	if len(missing) > 0 {
		return Notes{}, fmt.Errorf("missing: %s", strings.Join(missing, ", "))
	}
	if strings.TrimSpace(*n.Next) == "" {
		return Notes{}, errors.New("next is empty")
	}
	return Notes{Facts: *n.Facts, Done: *n.Done, Open: *n.Open, Next: *n.Next}, nil
}

// malformed turns a decoding error into one that does not name Go types.
func malformed(err error) error {
	if t, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && t.Field != "" {
		// The model reads this text. Field has the model's letter case and the place within a list,
		// which would change the prompts of stored runs.
		key, _, _ := strings.Cut(strings.ToLower(t.Field), ".")
		return fmt.Errorf("%s cannot be a %s", key, t.Value)
	}
	if key, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
		return fmt.Errorf("unknown key %s", key)
	}
	return errors.New("it is not one JSON object")
}

// String formats the notes for the model. Empty lists are left out.
func (n Notes) String() string {
	var b bytes.Buffer
	for _, part := range []struct {
		title string
		items []string
	}{{"Facts", n.Facts}, {"Done", n.Done}, {"Open", n.Open}} {
		if len(part.items) == 0 {
			continue
		}
		fmt.Fprintf(&b, "%s:\n", part.title)
		for _, item := range part.items {
			fmt.Fprintf(&b, "- %s\n", item)
		}
	}
	fmt.Fprintf(&b, "Next: %s", n.Next)
	return b.String()
}
