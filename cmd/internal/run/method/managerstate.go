package method

import (
	"bytes"
	"cmp"
	"encoding/json"
)

// largestWholeState is the size up to which a patch of c.state saves too little.
const largestWholeState = 128

// stateChange is the new c.state in a result. Python sends its JSON as a text, and the log can have a patch in its
// place. The zero value keeps the state.
type stateChange struct {
	whole string
	patch patch
}

func (c *stateChange) UnmarshalJSON(text []byte) error {
	if bytes.HasPrefix(text, []byte("[")) {
		return json.Unmarshal(text, &c.patch)
	}
	return json.Unmarshal(text, &c.whole)
}

func (c stateChange) apply(before string) (string, error) {
	if c.patch != nil {
		return c.patch.apply(before)
	}
	return cmp.Or(c.whole, before), nil
}

// shorten replaces a large state in the result of a step with a patch. Otherwise the log of a growing state would
// take the square of the turns. The key of the entry covers the state before, so the patch meets no other one.
func (c stateChange) shorten(s *step, before string) (err error) {
	if len(c.whole) <= largestWholeState {
		return nil
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(s.Result, &fields); err != nil {
		return err
	}
	fields["state"], err = json.Marshal(patchBetween(before, c.whole))
	if err != nil {
		return err
	}
	s.Result, err = json.Marshal(fields)
	return err
}
