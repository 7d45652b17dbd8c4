package taskfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestRowsWhoseEnvironmentWritesThePrompt(t *testing.T) {
	for name, c := range map[string]struct {
		rows              string
		config            Config
		system, note, err string
	}{
		"only numbers":               {rows: `{"id": "a", "answer": "b", "level": "7", "options": {"size": [2]}}`},
		"the job's system message":   {rows: `{"level": 7}`, config: Config{System: "s"}, system: "s"},
		"the row's system message":   {rows: `{"system": "own"}`, system: "own"},
		"an empty list":              {rows: `{"prompt": [], "map": "cave"}`, config: Config{System: "s"}, system: "s"},
		"a column beside that list":  {rows: `{"prompt": [], "system": "linux"}`},
		"a named column beside it":   {rows: `{"prompt": [], "r": "s"}`, config: Config{Options: Options{Columns: Columns{System: "r"}}}, system: "s"},
		"a list of objects":          {rows: `{"system": "own", "doors": [{"x": 1}]}`, system: "own", note: "read as one task"},
		"a value as a name":          {rows: `{"7": "3"}`, err: "has no prompt"},
		"an unknown name":            {rows: `{"frage": ["3+5"], "level": 1}`, note: "the model sees frage only if"},
		"a misspelt name":            {rows: `{"promt": "3+5"}`, err: "promt looks like prompt"},
		"another row has a prompt":   {rows: `{"level": 1}` + "\n" + `{"Question": "q"}`, err: "has no prompt"},
		"a named column is missing":  {rows: `{"level": 1}`, config: Config{Options: Options{Columns: Columns{Prompt: "q"}}}, err: "has no prompt"},
		"its conversation is absent": {rows: `{"level": 1, "messages": null}`, config: Config{Solved: "messages"}, err: "has no prompt"},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.PromptOptional = true
			set := opened(t, c.rows, c.config)
			task, err := set.Task(0)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			var want []rollout.Message
			if c.system != "" {
				want = append(want, rollout.System(c.system))
			}
			require.Equal(t, want, task.Messages)
			notes := strings.Join(set.Notes(), "\n")
			require.Contains(t, notes, c.note)
			require.Equal(t, c.note == "", notes == "", notes)
		})
	}
}
