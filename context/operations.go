package contexts

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

const countedFromOne = "Messages are counted from 1, the first one after the task; each of your replies and each tool result is one. "

// DropMessages returns the operation drop_messages, which removes a range of messages.
func DropMessages() Operation {
	return Operation{
		Schema: rollout.ToolSchema{
			Name: "drop_messages", Description: "Remove messages you no longer need from your context. " + countedFromOne,
			Parameters: json.RawMessage(`{"type":"object","properties":{"from":{"type":"integer","minimum":1},"to":{"type":"integer","minimum":1}},"required":["from","to"],"additionalProperties":false}`),
		},
		Run: func(_ context.Context, c OperationCall) (Operated, error) {
			var args struct {
				From int `json:"from"`
				To   int `json:"to"`
			}
			if err := readArguments(c, &args); err != nil {
				return Operated{}, err
			}
			return replaceRange(c.Rollout, args.From, args.To, effectDropped)
		},
	}
}

// SummariseMessages returns the operation summarise_messages. It replaces a
// range of messages by a summary that the model writes in the call.
func SummariseMessages() Operation {
	return Operation{
		Schema: rollout.ToolSchema{
			Name: "summarise_messages", Description: "Put your own summary in the place of messages in your context. " + countedFromOne,
			Parameters: json.RawMessage(`{"type":"object","properties":{"from":{"type":"integer","minimum":1},"to":{"type":"integer","minimum":1},"summary":{"type":"string"}},"required":["from","to","summary"],"additionalProperties":false}`),
		},
		Run: func(_ context.Context, c OperationCall) (Operated, error) {
			var args struct {
				From    int    `json:"from"`
				To      int    `json:"to"`
				Summary string `json:"summary"`
			}
			if err := readArguments(c, &args); err != nil {
				return Operated{}, err
			}
			if strings.TrimSpace(args.Summary) == "" {
				return Operated{}, &Error{"Nothing changed: the summary is empty. Use drop_messages to remove messages without one."}
			}
			note := rollout.User(fmt.Sprintf("Your summary of %d messages that stood here:\n\n%s", args.To-args.From+1, args.Summary))
			note.Summary = true
			return replaceRange(c.Rollout, args.From, args.To, effectSummarised, note)
		},
	}
}

func readArguments(c OperationCall, into any) error {
	dec := json.NewDecoder(bytes.NewReader(c.Arguments))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return &Error{fmt.Sprintf("Nothing changed: the arguments of %s do not fit its schema.", c.Name)}
	}
	return nil
}

// replaceRange replaces the messages in a range, which is counted from 1 after the seed.
// The range must not include the reply that makes the call, and must not separate a call
// from its results. The user's open request stays.
func replaceRange(rs rollout.State, from, to int, effect string, by ...rollout.Message) (Operated, error) {
	all := rs.Messages.AppendTo(nil)
	seed := min(len(rs.Seed), len(all))
	// after ends before the reply that makes this call.
	after := all[seed : len(all)-1]
	switch {
	case len(after) == 0:
		return Operated{}, &Error{"Nothing changed: there are no messages after the task yet."}
	case from < 1 || to < from || to > len(after):
		return Operated{}, &Error{fmt.Sprintf("Nothing changed: from %d to %d is no range of the messages 1 to %d.", from, to, len(after))}
	}
	if after[from-1].Role == rollout.RoleTool {
		start := from
		for start > 1 && after[start-1].Role == rollout.RoleTool {
			start--
		}
		return Operated{}, &Error{fmt.Sprintf("Nothing changed: message %d is the result of a call. Begin with the call, at %d.", from, start)}
	}
	if to < len(after) && after[to].Role == rollout.RoleTool {
		end := to
		for end < len(after) && after[end].Role == rollout.RoleTool {
			end++
		}
		return Operated{}, &Error{fmt.Sprintf("Nothing changed: message %d has results after it. End with them, at %d.", to, end)}
	}
	c := Compaction{Messages: all, Seed: rs.Seed, Rollout: rs}
	request := c.requestWithin(seed+from-1, seed+to)
	n := to - from + 1 - len(request)
	if n == 0 {
		return Operated{}, &Error{"Nothing changed: the user's open request must stay."}
	}
	result := fmt.Sprintf("%s %d messages; %d are left before this call", effect, n, len(after)-n+len(by))
	if len(request) > 0 {
		result += "; the user's open request has stayed"
	}
	kept := slices.Concat(all[:seed+from-1], by, request, all[seed+to:])
	return Operated{Rollout: rs.Rewritten(kept), Effect: effect, Result: result}, nil
}
