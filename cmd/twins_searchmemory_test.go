package cmd_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
	"focus/search"
)

const rememberingInPython = `
planned_rollouts = 3

async def search(t, state, shared):
    state["size"] = 2 + int(state.get("total", 0) + shared["letters"]) % 3
    paths = await t.expand([t.root] * state["size"])
    shared.add("letters", sum(len(path[-1].text.encode()) for path in paths), keep=0.9)

def advantages(rollouts, state):
    # A search in Go must not change the entries that it leaves alone, although they are no float64.
    assert repr(state.setdefault("exact", (1.0, 2**60 + 1))) == "(1.0, 1152921504606846977)"
    state["total"] = state.get("total", 0) + state["size"]
    return [state["total"]] * len(rollouts)
`

func rememberingInGo(_ context.Context, t *search.FuncTree) error {
	total, _ := t.State["total"].(float64)
	size := 2 + int(total+t.Shared["letters"])%3
	t.State["size"] = size
	paths, err := t.Expand(search.Fork{From: t.Root.Times(size)})
	letters := 0
	for _, path := range paths {
		letters += len(path.End().Text())
	}
	t.AddShared("letters", float64(letters), 0.9)
	return err
}

func TestASearchWithAMemoryInGoGivesTheRowsOfItsTwin(t *testing.T) {
	slowtest.NeedPython(t)
	file := searchFile(t, rememberingInPython)
	keys := fmt.Sprintf("env: countdown\npolicy: tinylm\ntasks: {count: 8, epochs: 6}\nagent: {max_tokens: 3}\npython: {workers: 1}\ncredit: %q\n", file)
	want := runKeys(t.Context(), t, cmd.Job{Keys: keys + "search: " + file})
	require.NoError(t, want.err)
	inGo := search.Func{Run: rememberingInGo, UsesState: true, UsesShared: true, PlannedRollouts: 3}
	got := runKeys(t.Context(), t, cmd.Job{Keys: keys, Search: inGo})
	require.NoError(t, got.err)
	require.Equal(t, want.trained(), got.trained())
	for _, row := range got.rows {
		require.True(t, row.Valid)
	}
}

func TestASearchWithAMemoryNeedsAJob(t *testing.T) {
	for _, f := range []search.Func{{Run: rememberingInGo, UsesState: true}, {Run: rememberingInGo, UsesShared: true}} {
		s, err := search.New(search.NewTree("", rollout.Task{}), f.Strategy(), search.Config{})
		require.NoError(t, err)
		require.ErrorContains(t, s.Plan(t.Context(), search.Abilities{}), "use cmd.Job")
	}
}
