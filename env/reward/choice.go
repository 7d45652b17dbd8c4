package reward

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"focus/internal/turn/content"
	"focus/rollout"
)

// ChoiceConfig sets how the truth names one of several choices.
type ChoiceConfig struct {
	// Choices is the column of the row that lists the texts of the choices. It is needed if
	// the truth is not a letter but the text of the right choice, or its position, counted
	// from 0. Default: the truth is a letter.
	Choices string `yaml:"choices"`
}

// Choice returns a reward that is 1 if the reply names the letter of the right choice, and
// otherwise 0. The last letter counts that stands in a \boxed{} or in a sentence such as "the
// answer is B". If there is none, it is the last letter that is marked as a choice, such as
// (B), **B** or a line with B alone.
func Choice(c ChoiceConfig) (Reward, error) {
	return each("choice", func(s Sample) Score {
		right, count, failed := c.right(s.Task)
		if failed != nil {
			return Score{Failure: failed}
		}
		got := givenChoice(content.Trim(s.Answer()), count)
		if got == "" {
			return judged(false, nil, right)
		}
		return judged(strings.Contains(right, got), &got, right)
	}), nil
}

// right returns the letters of the right choices, which is most often one, and the number of
// all choices.
func (c ChoiceConfig) right(t rollout.Task) (right string, count int, failed *rollout.Failure) {
	texts, failed := truths(t)
	if failed != nil {
		return "", 0, failed
	}
	var list choices
	count = len(letters)
	if c.Choices != "" {
		list = choicesOf(t.Row, c.Choices)
		if count = len(list.texts); count == 0 || count > len(letters) {
			return "", 0, noTruth(t, "the column %q has no list of choices", c.Choices)
		}
	}
	// A number is a position, also if it is the text of another choice.
	position := !bytes.ContainsRune(t.Truth, '"')
	for _, text := range texts {
		l := list.letter(text, count)
		if position {
			l = list.at(text)
		}
		if l == "" && c.Choices == "" {
			return "", 0, noTruth(t, "the correct answer %.100q is not a letter; if it is a position or a text, name the column with the choices in the key choices", text)
		}
		if l == "" {
			return "", 0, noTruth(t, "the correct answer %.100q is none of the %d choices in the column %q", text, count, c.Choices)
		}
		right += l
	}
	return right, count, nil
}

const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// choices are the choices of a row.
type choices struct {
	texts []string
	// labels name the choices if the row does it, as in ARC, which has A, B, C or 1, 2, 3.
	labels []string
}

// choicesOf reads a column with a list of texts, or with an object that has the lists text and
// label.
func choicesOf(row json.RawMessage, column string) choices {
	var columns map[string]json.RawMessage
	var list []json.RawMessage
	var object struct{ Text, Label []json.RawMessage }
	if json.Unmarshal(row, &columns) != nil {
		return choices{}
	}
	if json.Unmarshal(columns[column], &list) == nil {
		return choices{texts: textsOf(list)}
	}
	_ = json.Unmarshal(columns[column], &object) // without lists there are no choices
	return choices{textsOf(object.Text), textsOf(object.Label)}
}

func textsOf(list []json.RawMessage) []string {
	out := make([]string, len(list))
	for i, raw := range list {
		out[i] = textOf(raw)
	}
	return out
}

// letter returns the letter of the choice with a label, letter, text or position, or an empty
// text.
func (c choices) letter(truth string, count int) string {
	if i := slices.Index(c.labels, truth); i >= 0 && i < count {
		return letters[i : i+1]
	}
	if m := boxedLetter.FindStringSubmatch(truth); m != nil && strings.Contains(letters[:count], strings.ToUpper(m[1])) {
		return strings.ToUpper(m[1])
	}
	if i := slices.Index(c.texts, truth); i >= 0 {
		return letters[i : i+1]
	}
	return c.at(truth)
}

// at returns the letter of the choice at a position, or an empty text.
func (c choices) at(position string) string {
	if i, err := strconv.Atoi(position); err == nil && i >= 0 && i < len(c.texts) {
		return letters[i : i+1]
	}
	return ""
}
