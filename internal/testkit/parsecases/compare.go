package parsecases

import (
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"strings"

	"focus/rollout"
)

// Difference is one thing that a parser says otherwise than a case wants.
type Difference struct {
	What string `json:"what"`
	Got  string `json:"got"`
	Want string `json:"want"`
}

// Got is what a parser says. Before is the content before the first failure.
type Got struct {
	Status   rollout.ParseStatus
	Attempts []rollout.Attempt
	Message  rollout.Message
	Before   string
}

// Compare names the differences. A status or a number of calls that differs is the only one that is named.
func (c Case) Compare(got Got) []Difference {
	if got.Status != c.Want.Status {
		return []Difference{{"status", string(got.Status), string(c.Want.Status)}}
	}
	var calls []rollout.ToolCall
	for _, a := range got.Attempts {
		if a.Status == rollout.ParseOK {
			calls = append(calls, a.Call)
		}
	}
	if len(calls) != len(c.Want.Calls) {
		return []Difference{{"calls", show(calls...), show(c.Want.Calls...)}}
	}
	var out []Difference
	differ := func(what, got, want string) {
		if got != want {
			out = append(out, Difference{what, got, want})
		}
	}
	for i, call := range calls {
		want := c.Want.Calls[i]
		if call.Name != want.Name || !equalJSON(call.Arguments, want.Arguments) {
			differ(fmt.Sprintf("call %d", i+1), show(call), show(want))
		}
	}
	content := strings.Trim(c.Want.Content, blanks)
	differ("reasoning", got.Message.Reasoning, strings.Trim(c.Want.Reasoning, blanks))
	differ("content", strings.Trim(got.Before, blanks), content)
	if got.Status == rollout.ParseOK {
		differ("content of the message", strings.Trim(got.Message.Content, blanks), content)
	}
	return out
}

// blanks around content and reasoning do not count in a case.
const blanks = " \t\r\n"

// show writes calls as NAME ARGUMENTS.
func show(calls ...rollout.ToolCall) string {
	parts := make([]string, len(calls))
	for i, c := range calls {
		parts[i] = c.Name + " " + string(c.Arguments)
	}
	return strings.Join(parts, ", ")
}

func equalJSON(a, b []byte) bool {
	x, err := exact(a)
	y, err2 := exact(b)
	return err == nil && err2 == nil && reflect.DeepEqual(x, y)
}

// exact is a JSON text as a value in which numbers compare by value, at any size.
func exact(raw []byte) (any, error) {
	d := json.NewDecoder(strings.NewReader(string(raw)))
	d.UseNumber()
	var v any
	err := d.Decode(&v)
	return rational(v), err
}

func rational(v any) any {
	switch v := v.(type) {
	case json.Number:
		if r, ok := new(big.Rat).SetString(v.String()); ok {
			return "number " + r.RatString()
		}
	case []any:
		for i := range v {
			v[i] = rational(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = rational(v[k])
		}
	}
	return v
}
