package python

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// patientHost returns a host that does not take a worker on a busy machine for a stuck one.
func patientHost(workers int, limit time.Duration) *Host {
	h := New(Config{Workers: workers, Limit: limit})
	h.grace = time.Minute
	return h
}

// newHost returns a patient host that ends with the test.
func newHost(t testing.TB, workers int, limit time.Duration) *Host {
	slowtest.NeedPython(t)
	h := patientHost(workers, limit)
	t.Cleanup(func() {
		h.mu.Lock()
		h.grace = time.Second // the test is over, so a kill changes no result
		h.mu.Unlock()
		require.NoError(t, h.Close())
	})
	return h
}

// hostOfAllTests is closed by TestMain.
var hostOfAllTests = sync.OnceValue(func() *Host { return patientHost(2, time.Minute) })

// sharedHost serves the tests that harm no worker, because a worker takes long to start.
func sharedHost(t testing.TB) *Host {
	slowtest.NeedPython(t)
	return hostOfAllTests()
}

// killSoon waits for the call that has a word in its frame, and leaves only this call a second of grace.
func killSoon(t *testing.T, h *Host, word string) {
	slowtest.WaitUntil(t, "a worker has the call with "+word, func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, s := range h.slots {
			for _, c := range s.sent {
				if bytes.Contains(c.body, []byte(word)) {
					c.patience = time.Second - h.grace
					return true
				}
			}
		}
		return false
	})
}

// waitForCalls waits until the first worker has n calls.
func waitForCalls(t *testing.T, h *Host, n int) {
	slowtest.WaitUntil(t, fmt.Sprintf("the worker has %d calls", n), func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.slots[0].sent) == n
	})
}

// file writes a Python file.
func file(t testing.TB, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func load(t testing.TB, h *Host, text string) reward.Reward {
	t.Helper()
	r, err := h.Reward(context.Background(), RewardConfig{Path: file(t, "score.py", text)})
	require.NoError(t, err)
	return r
}

// samples returns one sample for each reply.
func samples(replies ...string) []reward.Sample {
	out := make([]reward.Sample, len(replies))
	for i, r := range replies {
		out[i] = reward.Sample{
			Task:   rollout.Task{ID: "t", Origin: "train.jsonl:7", Row: json.RawMessage(`{"question":"2+2?","answer":"4"}`), Truth: json.RawMessage(`"4"`)},
			Prompt: []rollout.Message{rollout.User("2+2?")}, Completion: []rollout.Message{rollout.Assistant(r)}, Text: r, Seed: 7,
		}
	}
	return out
}

// A container often has few of the machine's cores, and a worker can need gigabytes.
func TestDefaultWorkersAreTheCoresOfFocus(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	require.Equal(t, 1, New(Config{}).cfg.Workers)
}

func TestReward(t *testing.T) {
	t.Parallel()
	h := sharedHost(t)
	r := load(t, h, "def reward(response, answer):\n    return float(response == answer)\n")
	require.Equal(t, "reward", r.Name)
	scores := r.Score(t.Context(), samples("4", "5", "4"))
	require.Len(t, scores, 3)
	for i, want := range []float64{1, 0, 1} {
		require.Nil(t, scores[i].Failure)
		require.Equal(t, want, *scores[i].Value)
	}
}

// A job does not start if its rows lack what the function asks for.
func TestMissingColumns(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := sharedHost(t)
	one := samples("4")[0].Task
	other := one
	other.Row, other.Truth = json.RawMessage(`{"question":"2+2?","level":3}`), nil
	cases := []struct {
		name, parameters string
		tasks            []rollout.Task
		want             string
	}{
		{"no row has it", "response, level", []rollout.Task{one}, "reward(response, level) asks for level, which no row has; train.jsonl:7 has answer, question. Rename"},
		{"some rows have it", "response, level", []rollout.Task{one, other}, ""},
		{"a default", "response, level=1", []rollout.Task{one}, ""},
		{"the truth", "response, gold", []rollout.Task{one}, ""},
		{"no truth", "response, gold", []rollout.Task{other}, "tasks.columns.truth"},
		{"a column of TRL", "completions, level, **kwargs", []rollout.Task{one}, "asks for level"},
		{"verl", "data_source, solution_str, ground_truth, extra_info", []rollout.Task{other}, ""},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			err := load(t, h, "def reward("+c.parameters+"):\n    return 1\n").Check(c.tasks)
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}
