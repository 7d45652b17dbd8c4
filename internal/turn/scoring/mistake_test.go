package scoring

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestCut(t *testing.T) {
	for _, c := range []struct {
		object string
		turn   *int
		rest   string
	}{
		{`{"b": [1], "mistake_turn": 7, "a": "x"}`, new(7), `{"b":[1],"a":"x"}`},
		{`{"mistake_turn": 7.0}`, new(7), ""},
		{`{"mistake_turn": "7"}`, new(7), ""},
		{`{"mistake_turn": "this"}`, new(rollout.ThisTurn), ""},
		{`{"mistake_turn": 1e300}`, new(1_000_000_000), ""},
		{`{"mistake_turn": null, "a": 1}`, nil, `{"a":1}`},
		{`{"mistake_turn": 7.5}`, new(UnreadableTurn), ""},
		{`{"mistake_turn": true}`, new(UnreadableTurn), ""},
		{`{"mistake_turn": "late"}`, new(UnreadableTurn), ""},
		{`{"a": {"mistake_turn": 7}}`, nil, `{"a": {"mistake_turn": 7}}`},
		{`0.5`, nil, `0.5`},
	} {
		t.Run(c.object, func(t *testing.T) {
			turn, rest := CutMistake([]byte(c.object))
			require.Equal(t, c.turn, turn)
			require.Equal(t, c.rest, string(rest))
		})
	}
}

func TestRenumber(t *testing.T) {
	object := func(turn string) string { return `{"a": 2, "mistake_turn": ` + turn + `, "b": 2}` }
	for turn, want := range map[string]string{"0": "0", "1": "1", "2": "3", `"2"`: "3", "3": "-1", `"this"`: `"this"`, "null": "null"} {
		require.Equal(t, object(want), string(RenumberMistake([]byte(object(turn)), 1, []int{1, 3})))
		require.Equal(t, object(turn), string(RenumberMistake([]byte(object(turn)), 0, nil)))
	}
}
