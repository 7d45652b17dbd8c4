// Package mistake reads the key mistake_turn, with which a reward or an environment names the turn where a
// rollout went wrong. It also reads the numbers beside that key, which are metrics.
package mistake

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// Key is the key beside a score.
const Key = "mistake_turn"

// Unreadable stands for a value that is no whole number.
const Unreadable = math.MinInt32

// Turn reads the value of the key. It returns nil for null and for no value.
func Turn(value json.RawMessage) *int {
	v := gjson.ParseBytes(value)
	if v.Type == gjson.String && v.Str == "this" {
		return new(rollout.ThisTurn)
	}
	// A number in quotes, such as "7", counts as that number.
	if v.Type == gjson.String && gjson.Valid(v.Str) {
		v = gjson.Parse(v.Str)
	}
	switch {
	case v.Type == gjson.Null:
		return nil
	case v.Type != gjson.Number || v.Num != math.Trunc(v.Num):
		return new(Unreadable)
	}
	// The bounds keep a number such as 1e300 from overflowing, and from becoming Unreadable.
	return new(int(max(-1e9, min(v.Num, 1e9))))
}

// In returns the turn that a JSON object names, or nil.
func In(object json.RawMessage) *int {
	return Turn(json.RawMessage(gjson.GetBytes(object, Key).Raw))
}

// Cut returns the turn that a JSON object names, and the object without the key. rest is nil if the
// object has no other key.
func Cut(object json.RawMessage) (turn *int, rest json.RawMessage) {
	value := gjson.GetBytes(object, Key)
	if !value.Exists() || !json.Valid(object) {
		return nil, object
	}
	// The other keys keep their order and their text. The first comma becomes the opening brace below.
	for key, v := range gjson.ParseBytes(object).ForEach {
		if key.Str != Key {
			rest = append(rest, ","+key.Raw+":"+v.Raw...)
		}
	}
	if rest != nil {
		rest[0] = '{'
		rest = append(rest, '}')
	}
	return Turn(json.RawMessage(value.Raw)), rest
}

// Renumber is for the object of a reward that counts only the replies of one conversation, from first. It gives the
// turn its number among the replies of all agents. numbers has those of the conversation, or is nil.
func Renumber(object json.RawMessage, first int, numbers []int) json.RawMessage {
	turn := In(object)
	if turn == nil || numbers == nil || *turn < first || *turn == rollout.ThisTurn {
		return object
	}
	// A turn behind the conversation must not fall on another agent.
	number := -1
	if at := *turn - first; at < len(numbers) {
		number = numbers[at]
	}
	value := gjson.GetBytes(object, Key)
	return slices.Concat(object[:value.Index], []byte(strconv.Itoa(number)), object[value.Index+len(value.Raw):])
}

// Error is the refusal of a tool that names a turn.
type Error struct {
	Err  error
	Turn *int
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// OfError returns the turn that an error names, or nil.
func OfError(err error) *int {
	if named, ok := errors.AsType[*Error](err); ok {
		return named.Turn
	}
	return nil
}
