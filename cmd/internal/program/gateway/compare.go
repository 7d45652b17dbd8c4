package gateway

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// outcome says what the program has done to the last reply in the history of a request. The summary of a run counts
// the turns under these names.
type outcome string

const (
	// outcomeFirst means that the history has no assistant message.
	outcomeFirst outcome = "first"
	// outcomeSame means that the reply came back as it was sent. The JSON of its calls may be written anew.
	outcomeSame outcome = "same"
	// outcomeTolerated means that the reply came back without its reasoning, with the reasoning as a part of its text,
	// or with other outer blanks.
	outcomeTolerated outcome = "tolerated"
	// outcomeExtended means that the program has appended text to the reply.
	outcomeExtended outcome = "extended"
	// outcomePartial means that the last calls of the reply are missing.
	outcomePartial outcome = "partial"
	// outcomeChanged means that the reply differs in any other way.
	outcomeChanged outcome = tally.HistoryChanged
	// outcomeForked means that the reply came back without its reasoning, and that the job says dropped_reasoning:
	// fork.
	outcomeForked outcome = "forked"
	// outcomeMoved means that the reply stands behind other messages than those it replied to.
	outcomeMoved outcome = tally.HistoryMoved
	// outcomeGiven means that the program has written the assistant message itself, so the model never sampled it.
	outcomeGiven outcome = "given"
	// outcomeCompacted means that the request is a fold, or follows one.
	outcomeCompacted outcome = "compacted"
)

// compare says how an assistant message that the program has sent differs from the message of a node. The result is
// outcomeSame, outcomeTolerated or outcomeChanged. With the first two, the model sees the token ids that it sampled.
func (m *Model) compare(n *node, returned *wire.Message) outcome {
	sent := &n.message
	split := withoutThinkText(sent, returned)
	if !sameTextAndCalls(sent, split) || m.reasoningChanged(n, split) {
		return outcomeChanged
	}
	if sent.Content == returned.Content && sent.Reasoning == returned.Reasoning {
		return outcomeSame
	}
	return outcomeTolerated
}

// reasoningChanged reports whether the program has changed the reasoning of a reply, so that the model must not see the
// reasoning that it sampled.
func (m *Model) reasoningChanged(n *node, returned *wire.Message) bool {
	reasoning := strings.TrimSpace(returned.Reasoning)
	if reasoning == "" {
		// Many programs have no field for reasoning: openai-agents 0.27.0 and langchain-openai 1.8.10 drop it
		// with Chat Completions. That is no edit, unless the job says dropped_reasoning: fork.
		return m.forkOnDroppedReasoning && n.modelMessage().Reasoning != ""
	}
	return reasoning != strings.TrimSpace(n.message.Reasoning)
}

// sameTextAndCalls compares two assistant messages without their reasoning, their outer blanks and the ids of calls.
func sameTextAndCalls(a, b *wire.Message) bool {
	return strings.TrimSpace(a.Content) == strings.TrimSpace(b.Content) && slices.EqualFunc(a.ToolCalls, b.ToolCalls, sameCall)
}

// sameCall compares the names of two calls and the values of their arguments.
func sameCall(a, b rollout.ToolCall) bool {
	if a.Name != b.Name {
		return false
	}
	if bytes.Equal(a.Arguments, b.Arguments) {
		return true
	}
	// Programs parse the arguments and write them anew: langchain-openai 1.8.10 turns { "a":"\u00e9" } into {"a": "é"}.
	if !json.Valid(a.Arguments) || !json.Valid(b.Arguments) {
		return false
	}
	return sameValue(gjson.ParseBytes(a.Arguments), gjson.ParseBytes(b.Arguments))
}

// sameValue compares JSON values.
func sameValue(a, b gjson.Result) bool {
	switch {
	case a.Raw == b.Raw:
		return true
	case a.Type != b.Type || a.IsArray() != b.IsArray():
		return false
	case a.Type == gjson.Number:
		return sameNumber(a.Raw, b.Raw)
	case a.IsArray():
		return slices.EqualFunc(a.Array(), b.Array(), sameValue)
	case a.IsObject():
		return sameObject(a, b)
	}
	return a.Str == b.Str
}

// sameObject compares JSON objects whose texts differ. The order of keys does not matter.
func sameObject(a, b gjson.Result) bool {
	fieldsA, fieldsB := a.Map(), b.Map()
	// Parsers disagree about {"a":1,"a":2}, so an object with a repeated key equals only its own text.
	if countKeys(a) != len(fieldsA) || countKeys(b) != len(fieldsB) {
		return false
	}
	return maps.EqualFunc(fieldsA, fieldsB, sameValue)
}

// countKeys counts the keys of a JSON object. A repeated key counts each time.
func countKeys(object gjson.Result) int {
	n := 0
	object.ForEach(func(_, _ gjson.Result) bool {
		n++
		return true
	})
	return n
}

// sameNumber compares integers exactly, and other numbers as the float64 that programs read them into.
// So 1e2 equals 100, but 9007199254740993 differs from 9007199254740992.
func sameNumber(a, b string) bool {
	x, isIntegerA := new(big.Int).SetString(a, 10)
	y, isIntegerB := new(big.Int).SetString(b, 10)
	if isIntegerA && isIntegerB {
		return x.Cmp(y) == 0
	}
	return gjson.Parse(a).Num == gjson.Parse(b).Num
}
