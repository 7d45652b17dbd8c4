package python

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// box is an environment in the way of TRL. It can be copied unless it holds a lock.
const box = `import os, random, threading, time

class Box:
    """A box of numbers."""

    def __init__(self, lock=False):
        if lock:
            self.lock = threading.Lock()

    def reset(self, goal, **row):
        self.goal, self.numbers = goal, []
        return f" Reach {goal}."

    def add(self, n: int, times: int = 1) -> str:
        """Put a number into the box.

        Args:
            n: the number
            times: how often
        """
        if n == 13:
            raise ValueError("13 is not allowed")
        self.numbers += [n] * times
        return f"sum {sum(self.numbers)}"

    async def roll(self) -> str:
        """Put a random number from 1 to 6 into the box."""
        self.numbers.append(random.randint(1, 6))
        return f"rolled {self.numbers[-1]}"

    def get_reward(self):
        return float(sum(self.numbers) == self.goal)
`

// badBox has tools that break more than their own call.
const badBox = box + `
class Bad(Box):
    def hang(self) -> str:
        """Wait for ever."""
        time.sleep(60)

    def leave(self) -> str:
        """End the process."""
        os._exit(7)
`

func calls(pairs ...string) rollout.Action {
	var out rollout.Calls
	for i := 0; i < len(pairs); i += 2 {
		out.Calls = append(out.Calls, rollout.ToolCall{ID: string(rune('a' + i)), Name: pairs[i], Arguments: json.RawMessage(pairs[i+1])})
	}
	return out
}

func boxTask(index int) rollout.Task {
	return rollout.Task{
		ID: rollout.TaskID(string(rune('a' + index))), Index: index, Seed: int64(index), Origin: "tasks.jsonl:1",
		Messages: []rollout.Message{rollout.User("Play.")}, Row: json.RawMessage(`{"goal": 8, "note": "x"}`),
	}
}

// open returns an environment that was loaded and tried.
func open(t *testing.T, h *Host, c EnvConfig) *World {
	t.Helper()
	w := h.Env(c, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	if check := w.Abilities().CheckTask; check != nil {
		require.NoError(t, check(t.Context(), boxTask(0)))
	}
	return w
}

func TestConformance(t *testing.T) {
	t.Parallel()
	h := newHost(t, 2, time.Minute)
	path := file(t, "env.py", box)
	script := []rollout.Action{
		calls("roll", `{}`, "add", `{"n":2,"times":2}`), calls("add", `{"n":13}`, "add", `{"n":1}`),
		calls("roll", `{}`), rollout.Text{Content: "done"},
	}
	for _, tc := range []struct {
		name string
		args map[string]any
		want env.Branching
	}{{"copied", nil, env.ByFork}, {"replayed", map[string]any{"lock": true}, env.ByReplay}} {
		t.Run(tc.name, func(t *testing.T) {
			shared := open(t, h, EnvConfig{Path: path, Args: tc.args})
			require.Equal(t, tc.want, shared.Abilities().Branching())
			cases := []envtest.Case{{Task: boxTask(0), Script: script}, {Task: boxTask(1), Script: script}}
			envtest.Run(t, func(*testing.T) env.Env { return shared }, slowtest.Size(t, cases[:1], cases)...)
		})
	}
}
