package env_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

type puzzle struct {
	Numbers []int64 `json:"numbers"`
	Target  int64   `json:"target"`
	Hint    *string `json:"hint"`
	Level   int     `json:"level,omitempty"`
}

func TestRowsThatLackAKeyAreRefused(t *testing.T) {
	for row, want := range map[string]string{
		`{"numbers":[3,5],"target":8}`:   "",
		`{"numbers":[3,5],"Target":8}`:   "",
		`{"numbers":null,"target":0}`:    "",
		`{"numbers":[3,5]}`:              `its row lacks "target"`,
		`{"numbers":[3],"target":null}`:  `its row lacks "target"`,
		``:                               `its row lacks "numbers", "target"`,
		`{"numbers":"3 5","target":8}`:   `"numbers": got a text, want a list`,
		`{"numbers":[3],"target":[1]}`:   `"target": got a list, want a whole number`,
		`{"numbers":[3],"target":"8"}`:   `"target": got a text, want a whole number`,
		`{"numbers":[3],"target":8.5}`:   `"target": got 8.5, want a whole number`,
		`{"numbers":["3"],"target":8.5}`: `"numbers.0": got a text, want a whole number`,
	} {
		_, err := env.MetaOf[puzzle](rollout.Task{ID: "t", Meta: json.RawMessage(row)})
		if want == "" {
			require.NoError(t, err, row)
			continue
		}
		require.EqualError(t, err, want, row)
	}
}

func TestAnswersOfRows(t *testing.T) {
	type number struct {
		Answer int `json:"answer"`
	}
	for _, truth := range []string{`3`, `{"answer":3}`} {
		v, err := env.TruthOf[number](rollout.Task{Truth: json.RawMessage(truth)})
		require.NoError(t, err)
		require.Equal(t, number{3}, v)
	}
	for _, tc := range []struct {
		truth, want string
		read        func(rollout.Task) error
	}{
		{`3`, `"answer" (or "truth"): got a number, want a text`, readTruth[string]},
		{``, `its row lacks "answer", a text`, readTruth[string]},
		{`null`, `its row lacks "answer", a text`, readTruth[string]},
		{`"x"`, `"answer": got a text, want a whole number`, readTruth[number]},
		{`{"x":3}`, `"answer" (or "truth") lacks "answer"`, readTruth[number]},
		{`3`, `"answer" (or "truth"): got a number, want an object with "numbers", "target", "hint", "level"`, readTruth[puzzle]},
	} {
		require.EqualError(t, tc.read(rollout.Task{Truth: json.RawMessage(tc.truth)}), tc.want, tc.truth)
	}
}

func readTruth[T any](task rollout.Task) error {
	_, err := env.TruthOf[T](task)
	return err
}
