package teacher

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"focus/policy"
	"focus/rollout"
)

// Keys are the keys of a job that a teacher has in addition to the keys of its policy.
type Keys struct {
	// TopK is how many of the teacher's most likely tokens are stored for each sampled one. Default 0.
	TopK int `yaml:"top_k"`
	// Hint is a column of the tasks, such as solution, whose text only the teacher reads, after the task. Default: none.
	Hint string `yaml:"hint"`
}

// maxTopK keeps a row of 32,000 tokens below 256 MiB.
const maxTopK = 1000

// Validate reports a value out of range.
func (k Keys) Validate() error {
	if k.TopK < 0 || k.TopK > maxTopK {
		return fmt.Errorf("top_k: %d is not from 0 to %d", k.TopK, maxTopK)
	}
	return nil
}

// HintOf returns the hint of a task, or "" if the teacher gets none.
func (k Keys) HintOf(t rollout.Task) (string, error) {
	if k.Hint == "" {
		return "", nil
	}
	hint := columnOf(t, k.Hint).String()
	if strings.TrimSpace(hint) == "" {
		return "", fmt.Errorf("teacher.hint: task %s has no text in the column %q: name another column. If only some rows of a file lack it, tasks.skip_bad_rows leaves them out", t.ID, k.Hint)
	}
	// Some columns are part of the prompt because of their names: "system" is the system message, and "input"
	// is appended to the instruction. Any other match is allowed, since a short answer such as "7" can be in its task.
	for _, m := range t.Messages {
		isSystemMessage := m.Role == rollout.RoleSystem && m.Content == hint
		isInput := k.Hint == "input" && strings.HasSuffix(m.Content, hint)
		if isSystemMessage || isInput {
			return "", fmt.Errorf("teacher.hint: the column %q is part of the prompt of task %s, so the policy would read it too: give the column another name, such as hint", k.Hint, t.ID)
		}
	}
	return hint, nil
}

// columnOf returns the value of a column in the row of a task.
func columnOf(t rollout.Task, name string) gjson.Result {
	row := t.OriginalRow()
	if len(row) == 0 {
		row = t.Meta // the task is not from a file
	}
	// "a.b" is the column of that name if there is one, and otherwise the field b of the column a.
	literal := gjson.Escape(name)
	for _, path := range []string{literal, strings.ReplaceAll(literal, `\.`, ".")} {
		if v := gjson.GetBytes(row, path); v.Exists() {
			return v
		}
	}
	if name == "truth" {
		return gjson.ParseBytes(t.OriginalTruth())
	}
	return gjson.Result{}
}

// SameVocabulary refuses a teacher for which an id is another token than for the student.
func SameVocabulary(student, teacher policy.Abilities) error {
	const advice = "the teacher reads the policy's ids, so use a model with the same tokenizer"
	if hash := student.Description.TokenizerHash; hash != "" && hash == teacher.Description.TokenizerHash {
		return nil
	}
	if student.Vocabulary == nil || teacher.Vocabulary == nil {
		return errors.New("its tokenizer cannot be compared with the policy's; " + advice)
	}
	ours, theirs := student.Vocabulary(), teacher.Vocabulary()
	if len(ours) != len(theirs) {
		return fmt.Errorf("it has another tokenizer, with %d tokens instead of %d; %s", len(theirs), len(ours), advice)
	}
	for id := range ours {
		if ours[id] != theirs[id] {
			return fmt.Errorf("it has another tokenizer, in which id %d is %q instead of %q; %s", id, theirs[id], ours[id], advice)
		}
	}
	return nil
}
