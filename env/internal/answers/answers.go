// Package answers reads the correct answers from the truth of a task, for the built-in rewards.
package answers

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// keys are the keys under which data sets such as SQuAD and TriviaQA keep their correct answers.
var keys = []string{"target", "answer", "answers", "ground_truth", "text", "value", "aliases"}

// Of returns the correct answers in a ground truth: at least one JSON text, number or boolean. The ground truth is one
// of these, a list of them, or an object that has them under a usual key.
func Of(truth json.RawMessage) ([]json.RawMessage, error) {
	var out []json.RawMessage
	for _, raw := range candidates(bytes.TrimSpace(truth)) {
		var text string
		switch {
		case len(raw) == 0, json.Unmarshal(raw, &text) == nil && strings.TrimSpace(text) == "":
			// null and a blank text are no answers. Otherwise an empty reply could match them.
		case strings.TrimPrefix(string(raw), "-") == "1e999":
			return nil, errors.New(`the correct answer is infinite; write it as a text, such as "inf"`)
		case raw[0] == '{', raw[0] == '[':
			return nil, fmt.Errorf("the correct answer %.100q is not a text, a number or a list of them; name the part that has it in tasks.columns.truth, as in answer.city", truth)
		default:
			out = append(out, raw)
		}
	}
	if len(out) == 0 {
		return nil, errors.New("the row has no correct answer; name the column that has it in tasks.columns.truth")
	}
	return out, nil
}

// candidates returns the values under all usual keys of a ground truth that is an object, so that the aliases of an
// answer count too. For any other ground truth it returns its entries.
func candidates(truth json.RawMessage) []json.RawMessage {
	var object map[string]json.RawMessage
	var found []json.RawMessage
	if json.Unmarshal(truth, &object) == nil {
		for _, key := range keys {
			if raw, ok := object[key]; ok {
				found = append(found, entries(raw)...)
			}
		}
	}
	if found == nil {
		return entries(truth)
	}
	return found
}

// entries returns the items of a list, or else the value itself.
func entries(raw json.RawMessage) []json.RawMessage {
	var list []json.RawMessage
	if json.Unmarshal(raw, &list) != nil {
		return []json.RawMessage{raw}
	}
	return list
}
