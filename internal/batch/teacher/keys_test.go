package teacher

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/rollout"
)

func TestTheRangeOfTopK(t *testing.T) {
	require.NoError(t, Keys{}.Validate())
	require.NoError(t, Keys{TopK: 1000}.Validate())
	require.ErrorContains(t, Keys{TopK: -1}.Validate(), "top_k: -1")
	require.ErrorContains(t, Keys{TopK: 1001}.Validate(), "top_k: 1001")
}

func TestHintOf(t *testing.T) {
	task := func(row string, messages ...rollout.Message) rollout.Task {
		return rollout.Task{Row: []byte(row), Meta: []byte(`{"hint": "in meta"}`), Truth: []byte(`"42"`), Messages: messages}
	}
	system := func(text string) rollout.Message { return rollout.Message{Role: rollout.RoleSystem, Content: text} }
	const missing, leaks = "has no text in the column", "the policy would read it too"
	for _, c := range []struct {
		name, column  string
		task          rollout.Task
		want, refusal string
	}{
		{"no hint", "", task(`{"": "H"}`), "", ""},
		{"a column", "hint", task(`{"hint": "H"}`), "H", ""},
		{"a task that is not from a file", "hint", task(""), "in meta", ""},
		{"a nested column", "a.b", task(`{"a": {"b": "inner"}}`), "inner", ""},
		{"a name with a dot comes first", "a.b", task(`{"a": {"b": "inner"}, "a.b": "outer"}`), "outer", ""},
		{"the ground truth", "truth", task(`{}`), "42", ""},
		{"a column called truth comes first", "truth", task(`{"truth": "H"}`), "H", ""},
		{"no such column", "hint", task(`{}`), "", missing},
		{"a name is no pattern", "h*", task(`{"hint": "H"}`), "", missing},
		{"only spaces", "hint", task(`{"hint": " \n"}`), "", missing},
		{"the system prompt", "system", task(`{"system": "H"}`, system("H"), rollout.User("Q")), "", leaks},
		{"the input of an instruction", "input", task(`{"input": "H"}`, rollout.User("Q\n\nH")), "", leaks},
		{"an input that is not in the prompt", "input", task(`{"input": "H"}`, system("S"), rollout.User("Q")), "H", ""},
		{"the task happens to be its own answer", "hint", task(`{"hint": "7"}`, rollout.User("7")), "7", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := Keys{Hint: c.column}.HintOf(c.task)
			require.Equal(t, c.want, got)
			if c.refusal == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.refusal)
			}
		})
	}
}

func TestSameVocabulary(t *testing.T) {
	model := func(hash string, tokens ...string) (can policy.Abilities) {
		can.Description.TokenizerHash = hash
		if tokens != nil {
			can.Vocabulary = func() []string { return tokens }
		}
		return can
	}
	for _, c := range []struct {
		name             string
		student, teacher policy.Abilities
		refusal          string
	}{
		{"the same file", model("x"), model("x"), ""},
		{"other files with the same tokens", model("x", "a", "b"), model("y", "a", "b"), ""},
		{"nothing is known", model(""), model(""), "cannot be compared"},
		{"the student's tokens are not known", model("x"), model("y", "a"), "cannot be compared"},
		{"the teacher's tokens are not known", model("x", "a"), model("y"), "cannot be compared"},
		{"one more token", model("x", "a"), model("y", "a", "b"), "2 tokens instead of 1"},
		{"another last token", model("", "a", "b"), model("", "a", "c"), `id 1 is "c" instead of "b"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := SameVocabulary(c.student, c.teacher)
			if c.refusal == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.refusal)
			}
		})
	}
}
