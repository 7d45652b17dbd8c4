package scoring

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// MistakeKey is the key beside a score.
const MistakeKey = "mistake_turn"

// UnreadableTurn stands for a value that is no whole number.
const UnreadableTurn = math.MinInt32

// MistakeTurn reads the value of the key. It returns nil for null and for no value.
func MistakeTurn(value json.RawMessage) *int {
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
		return new(UnreadableTurn)
	}
	// The bounds keep a number such as 1e300 from overflowing, and from becoming UnreadableTurn.
	return new(int(max(-1e9, min(v.Num, 1e9))))
}

// MistakeIn returns the turn that a JSON object names, or nil.
func MistakeIn(object json.RawMessage) *int {
	return MistakeTurn(json.RawMessage(gjson.GetBytes(object, MistakeKey).Raw))
}

// CutMistake returns the turn that a JSON object names, and the object without the key. rest is nil if the
// object has no other key.
func CutMistake(object json.RawMessage) (turn *int, rest json.RawMessage) {
	value := gjson.GetBytes(object, MistakeKey)
	if !value.Exists() || !json.Valid(object) {
		return nil, object
	}
	// The other keys keep their order and their text. The first comma becomes the opening brace below.
	for key, v := range gjson.ParseBytes(object).ForEach {
		if key.Str != MistakeKey {
			rest = append(rest, ","+key.Raw+":"+v.Raw...)
		}
	}
	if rest != nil {
		rest[0] = '{'
		rest = append(rest, '}')
	}
	return MistakeTurn(json.RawMessage(value.Raw)), rest
}

// RenumberMistake is for the object of a reward that counts only the replies of one conversation, from first. It gives the
// turn its number among the replies of all agents. numbers has those of the conversation, or is nil.
func RenumberMistake(object json.RawMessage, first int, numbers []int) json.RawMessage {
	turn := MistakeIn(object)
	if turn == nil || numbers == nil || *turn < first || *turn == rollout.ThisTurn {
		return object
	}
	// A turn behind the conversation must not fall on another agent.
	number := -1
	if at := *turn - first; at < len(numbers) {
		number = numbers[at]
	}
	value := gjson.GetBytes(object, MistakeKey)
	return slices.Concat(object[:value.Index], []byte(strconv.Itoa(number)), object[value.Index+len(value.Raw):])
}

// MistakeError is the refusal of a tool that names a turn.
type MistakeError struct {
	Err  error
	Turn *int
}

func (e *MistakeError) Error() string { return e.Err.Error() }
func (e *MistakeError) Unwrap() error { return e.Err }

// MistakeOfError returns the turn that an error names, or nil.
func MistakeOfError(err error) *int {
	if named, ok := errors.AsType[*MistakeError](err); ok {
		return named.Turn
	}
	return nil
}
