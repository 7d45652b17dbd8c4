package python

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

const blaming = `class Wrong(Exception):
    mistake_turn = "this"

class Maze:
    tools = ["breaks", "echo", "ends", "falls", "false", "fields", "first", "plain", "right", "wrong"]
    def reset(self, **row): pass
    def wrong(self): return {"result": "a wall", "mistake_turn": "this"}
    def right(self): return {"result": "a door", "mistake_turn": None}
    def false(self): return {"result": "a door", "mistake_turn": False}
    def first(self): return {"mistake_turn": 0}
    def fields(self): return {"result": 1, "mistake_turn": "this", "lives": 2}
    def plain(self): return {"result": 1}
    def echo(self, text): return text
    def falls(self): raise Wrong("a pit")
    def breaks(self): raise ValueError({"mistake_turn": "this"})
    def ends(self):
        self.done = True
        return self.wrong()
    def get_reward(self): return {"score": 0, "mistake_turn": 5}
`

func TestAToolNamesAMistake(t *testing.T) {
	t.Parallel()
	w := open(t, sharedHost(t), EnvConfig{Path: file(t, "env.py", blaming)})
	this := new(rollout.ThisTurn)
	for _, c := range []struct {
		action rollout.Action
		shown  string
		want   *int
	}{
		{calls("wrong", `{}`), "a wall", this},
		{calls("right", `{}`), "a door", nil},
		{calls("false", `{}`), "a door", nil},
		{calls("first", `{}`), "", new(0)},
		{calls("fields", `{}`), "{'result': 1, 'lives': 2}", this},
		{calls("plain", `{}`), "{'result': 1}", nil},
		{calls("echo", `{"text": "{\"mistake_turn\": \"this\"}"}`), `{"mistake_turn": "this"}`, nil},
		{calls("falls", `{}`), "{'error': 'a pit'}", this},
		{calls("breaks", `{}`), `{'error': "{'mistake_turn': 'this'}"}`, nil},
		{calls("ends", `{}`), "a wall", this},
		{calls("right", `{}`, "wrong", `{}`, "first", `{}`, "right", `{}`), "a door", this},
	} {
		s, tr, err := w.Step(t.Context(), begin(t, w, boxTask(0)), c.action)
		require.NoError(t, err)
		require.Equal(t, c.shown, tr.Observations[0].Content)
		require.Equal(t, c.want, tr.MistakeTurn, "%s", c.action)
		if !tr.Done {
			_, tr, err = w.Step(t.Context(), s, calls("right", `{}`))
			require.NoError(t, err)
			require.Nil(t, tr.MistakeTurn, "the turn after %s", c.action)
		}
	}
}
