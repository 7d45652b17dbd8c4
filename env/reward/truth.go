package reward

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"focus/env/internal/answers"
	"focus/rollout"
)

// truths returns the right answers of a task as text.
func truths(t rollout.Task) ([]string, *rollout.Failure) {
	values, failed := truthValues(t)
	texts := make([]string, len(values))
	for i, raw := range values {
		texts[i] = textOf(raw)
	}
	return texts, failed
}

// truthValues returns the right answers of a task, each a text, a number or a boolean.
func truthValues(t rollout.Task) ([]json.RawMessage, *rollout.Failure) {
	values, err := answers.Of(t.Truth)
	if err != nil {
		return nil, noTruth(t, "%v", err)
	}
	return values, nil
}

// textOf returns a JSON value as text: a string without its quotes, and an empty text for null.
func textOf(raw json.RawMessage) string {
	var text string
	if json.Unmarshal(raw, &text) != nil {
		text = string(raw)
	}
	return strings.TrimSpace(text)
}

// each makes a reward of a function that scores one sample.
func each(name string, score func(Sample) Score) Reward {
	return Reward{Name: name, Input: Sample.Answer, NoMistakeTurn: true, Score: func(_ context.Context, samples []Sample) []Score {
		out := make([]Score, len(samples))
		for i, s := range samples {
			out[i] = score(s)
		}
		return out
	}, Check: func(tasks []rollout.Task) error {
		for _, t := range tasks {
			// An empty reply breaks only if the row has no usable truth.
			if f := score(Sample{Task: t}).Failure; f != nil {
				return errors.New(f.Detail)
			}
		}
		return nil
	}}
}

// judged returns 1 if the answer is right and 0 if not, with both texts. An answer of nil
// means that the reply has none.
func judged(right bool, answer *string, truth string) Score {
	v := 0.0
	if right {
		v = 1
	}
	return Score{Value: &v, Extra: object(map[string]*string{"answer": answer, "truth": &truth})}
}
