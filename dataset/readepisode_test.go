package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// cmd/episodes_test.go compares whole runs with what Python reads.

func rowWithOutline(group rollout.GroupID, outline string) []*Sample {
	return []*Sample{{
		GroupID: group, Logprobs: []float32{0, -1},
		Messages: []byte(`[{"role": "user", "content": "Hi."}, {"role": "assistant", "content": "Yes."}]`),
		Info:     Info{Turns: []TurnInfo{{At: 1, N: 1}}, Volatile: &VolatileInfo{Outline: []byte(outline)}},
	}}
}

func TestAnOutlineThatDoesNotFitItsRowsIsAnError(t *testing.T) {
	for _, outline := range []string{
		`{"messages": [{"row": 1, "end": 2}]}`,
		`{"messages": [{"end": 3}]}`,
		`{"messages": [{"end": 2}], "aside": 3}`,
		`{"messages": [{"end": 2}], "prompt": 3}`,
		`{"messages": [{"end": 2}], "answer": 2}`,
		`{"messages": [{"end": 2}], "turns": [{"at": 1, "observations": 1}]}`,
		`{"messages": [{"end": 2}], "turns": [{"at": 1, "observations": -1}]}`,
		`{"messages": [{"end": 2}], "turns": [{"at": 1, "segments": [{"turn": 1}]}]}`,
		`{"messages": [{"end": 2}], "turns": [{"at": 1, "segments": [{"characters": 5}]}]}`,
	} {
		_, err := new(episodeReader).read(rowWithOutline("g", outline))
		require.ErrorIs(t, err, ErrDamaged, outline)
	}
}

func TestTheColumnsOfATaskStayInItsGroup(t *testing.T) {
	var r episodeReader
	for _, c := range []struct {
		group   rollout.GroupID
		outline string
		want    map[string]any
	}{
		{"a", `{"answer": -1, "row": {"x": "1"}}`, map[string]any{"x": "1"}},
		{"a", `{"answer": -1}`, map[string]any{"x": "1"}},
		{"b", `{"answer": -1}`, map[string]any{}},
	} {
		e, err := r.read(rowWithOutline(c.group, c.outline))
		require.NoError(t, err)
		require.Equal(t, c.want, e.Row)
	}
}

func TestATurnWithoutLogprobsHasNoZerosInTheirPlace(t *testing.T) {
	e, err := new(episodeReader).read(rowWithOutline("g", `{"messages": [{"end": 2}], "turns": [{"at": 1, "segments": [{"no_logprobs": true}]}]}`))
	require.NoError(t, err)
	require.Equal(t, 1, e.Turns[0].Tokens)
	require.Nil(t, e.Turns[0].Logprobs)
}
