package method

import (
	"bytes"
	"cmp"
	"encoding/json"
)

// largestWholeState is the size in bytes up to which c.state is logged whole, because a patch would save too little.
const largestWholeState = 128

// stateChange is the new c.state in the result of a manager. Python sends the whole JSON as a text, and the log can
// have a patch in its place. The zero value leaves the state unchanged.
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

// shorten replaces a large c.state in the result of a step with a patch against the previous state. Otherwise the log
// of a growing state would grow with the square of the turns. The key of the log entry covers the previous state, so
// the patch is never applied to another one.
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
