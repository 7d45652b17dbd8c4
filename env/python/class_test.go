package python

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const support = `class Support:
    def reset(self, **row):
        self.refunded = False
    def refund(self, order: str) -> str:
        """Refunds an order."""
        self.refunded = order == "A7"
        return "refunded"
    def customer(self):
        """Only step uses it."""
        return "It is order A7."
    def solution(self):
        return "A7"
    def step(self, reply):
        return self.customer(), 0.0, self.refunded
    def get_reward(self):
        return float(self.refunded)
    def close(self):
        """It is no tool."""

class Listed(Support):
    tools = ["solution"]

class Door:
    def reset(self, **row): pass
    def close(self): "Closes."

class Doors(Door):
    def close(self, door: int): "Closes one."
`

func TestWhichMethodsAreTools(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h, path := sharedHost(t), file(t, "env.py", support)
	for _, c := range []struct {
		name, convention string
		want             []string
	}{
		{"Support", "", []string{"refund"}},
		{"Support", "gymnasium", nil},
		{"Listed", "gymnasium", []string{"solution"}},
		{"Door", "", nil},
		{"Door", "trl", []string{"close"}},
		{"Doors", "", []string{"close"}},
	} {
		w := h.Env(EnvConfig{Path: path, Name: c.name, Convention: c.convention}, 1)
		require.NoError(t, w.Abilities().Probe(t.Context()))
		var got []string
		for _, tool := range w.Abilities().Tools {
			got = append(got, tool.Name)
		}
		require.Equal(t, c.want, got, "%+v", c)
	}
}

func TestToolsAndAUser(t *testing.T) {
	t.Parallel()
	w := open(t, sharedHost(t), EnvConfig{Path: file(t, "env.py", support), Name: "Support", Limits: env.Limits{TurnCalls: 1}})
	require.True(t, w.Abilities().Moves)
	s, tr, err := w.Step(t.Context(), begin(t, w, boxTask(0)), rollout.Text{Content: "Which order?"})
	require.NoError(t, err)
	require.Equal(t, []rollout.Message{rollout.User("It is order A7.")}, tr.Observations)
	s, tr, err = w.Step(t.Context(), s, calls("refund", `{"order":"A7"}`, "refund", `{"order":"B1"}`))
	require.NoError(t, err)
	require.Equal(t, "refunded", tr.Observations[0].Content)
	require.Equal(t, "too_many_calls", tr.Failure.Cause)
	_, tr, err = w.Step(t.Context(), s, rollout.Text{Content: "It is refunded."})
	require.NoError(t, err)
	require.True(t, tr.Done)
	require.Equal(t, 1., *tr.Outcome)
}

// Each object is closed once: after an end, after an error of reset, and when the job ends.
func TestCloseReleasesEachObject(t *testing.T) {
	t.Parallel()
	h, folder := newHost(t, 1, time.Minute), t.TempDir()
	w := open(t, h, EnvConfig{Name: "make", Args: map[string]any{"folder": folder}, Path: file(t, "env.py", `import asyncio, os, tempfile
class Shell:
    def __init__(self, folder):
        self.folder = tempfile.mkdtemp(dir=folder)
    def reset(self, goal, **row):
        1 / goal
    async def close(self):
        await asyncio.sleep(0)
        os.rmdir(self.folder)
def make(folder):
    return Shell(folder)
`)})
	newWarnings(h)
	require.NoError(t, begin(t, w, boxTask(0)).Close())
	bad := boxTask(1)
	bad.Row = json.RawMessage(`{"goal": 0}`)
	_, err := w.Reset(t.Context(), bad)
	require.ErrorContains(t, err, "ZeroDivisionError")
	begin(t, w, boxTask(2))
	require.NoError(t, h.Close())
	left, err := os.ReadDir(folder)
	require.NoError(t, err)
	require.Empty(t, left)
	require.Empty(t, newWarnings(h))
}
