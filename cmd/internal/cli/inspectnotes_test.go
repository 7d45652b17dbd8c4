package cli

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

func TestInspectPrintsOnlyTheNotes(t *testing.T) {
	folds := []viewtest.Fold{{Notes: "PIN 12 in box A"}, {Notes: "lost", Issue: "too\nshort"}, {Notes: "PIN 34 in box A\nnotes 9\x1b[2J"}}
	dir := t.TempDir()
	require.NoError(t, viewtest.ManyFolds(len(folds), func(_, i int) viewtest.Fold { return folds[i-1] }).Write(dir))
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	parts, err := run.Indexes()
	require.NoError(t, err)
	id := string(parts[0].Rollouts[0].ID)
	inspect := func(args ...string) (string, error) {
		var out bytes.Buffer
		c := inspectCommand()
		c.SetOut(&out)
		c.SetErr(&out)
		c.SetArgs(append([]string{dir, "--notes"}, args...))
		err := c.Execute()
		return out.String(), err
	}

	text, err := inspect(id)
	require.NoError(t, err)
	require.Equal(t, `notes 1, turn 2: 5 words
  | PIN 12 in box A

notes 2, turn 4, REJECTED (too short): the text is not known without the tokenizer

notes 3, turn 6: 3 words added and 1 dropped since notes 1
  | PIN 34 in box A
  | notes 9\x1b[2J
  - 12
  + 34 … notes 9\x1b[2J
`, text)

	text, err = inspect(id, "--json")
	require.NoError(t, err)
	require.JSONEq(t, `[
		{"turn": 2, "text": "PIN 12 in box A", "rejected": false, "issue": "", "truncated": false, "dropped": [], "added": ["PIN 12 in box A"]},
		{"turn": 4, "text": null, "rejected": true, "issue": "too\nshort", "truncated": false, "dropped": [], "added": []},
		{"turn": 6, "text": "PIN 34 in box A\nnotes 9\u001b[2J", "rejected": false, "issue": "", "truncated": false,
		 "dropped": ["12"], "added": ["34", "notes 9\u001b[2J"]}
	]`, text)

	_, err = inspect()
	require.ErrorContains(t, err, "name its id")
}
