package method

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env/python"
	"focus/internal/batch/foldcheck"
	"focus/rollout"
)

// cpuClock returns a function that reads the CPU time of this process and of its worker together.
func cpuClock(b *testing.B, bench *managerBench) func() time.Duration {
	clock := bench.load(b, "\nimport time\ndef compact(c):\n    note(time.process_time_ns())")
	return func() time.Duration {
		reading{replies: []string{"done"}}.play(b, clock)
		worker, err := strconv.ParseInt(bench.noted(b), 10, 64)
		require.NoError(b, err)
		var own syscall.Rusage
		require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &own))
		return time.Duration(worker + own.Utime.Nano() + own.Stime.Nano())
	}
}

// BenchmarkIdleManager reports the CPU time that a manager adds to a turn, in focus and in its worker together. The
// manager reads the conversation and returns None. One rollout plays at a time, so each call must wake the worker.
func BenchmarkIdleManager(b *testing.B) {
	bench := newManagerBench(b, python.Config{})
	cpu := cpuClock(b, bench)
	for _, def := range []string{"def", "async def"} {
		idle := bench.load(b, "\n"+def+" compact(c):\n    if len(c.messages) > 9999:\n        return c.seed")
		for _, turns := range []int{30, 300} {
			b.Run(fmt.Sprintf("%s/%d turns", def, turns), func(b *testing.B) {
				const allTurns = 3000
				r := reading{MaxSteps: turns, FinalAnswer: new(false), replies: []string{readPage(strings.Repeat("word ", 80))}, log: newDecisionLog(b)}
				cost := func(m contexts.Manager) time.Duration {
					before := cpu()
					for range allTurns / turns {
						require.Equal(b, turns, r.play(b, m).Len())
						r.log.Finish(pagesTask.Key())
					}
					return cpu() - before
				}
				var added time.Duration
				for b.Loop() {
					added += cost(idle) - cost(contexts.AppendOnly{})
				}
				b.ReportMetric(added.Seconds()*1000/float64(b.N*allTurns), "ms/turn")
			})
		}
	}
}

// BenchmarkChainOfFolds reports the CPU time of the gallery's MemAgent for 1,000 chunks, as a multiple of that for 100.
// It counts the agent, its checkpoints, the worker and the check of the notes. The longer document has 3.5 MB.
func BenchmarkChainOfFolds(b *testing.B) {
	const chunkChars = 3500
	bench := newManagerBench(b, python.Config{})
	cpu := cpuClock(b, bench)
	c := Config{Path: "../../../../examples/methods/memagent.py", Args: map[string]any{"chunk_chars": chunkChars}}
	m, err := bench.job.NewManager(b.Context(), ManagerConfig{Config: c}, nil)
	require.NoError(b, err)
	cost := func(chunks int) time.Duration {
		var document strings.Builder
		for i := 0; document.Len() < chunks*chunkChars; i++ {
			fmt.Fprintf(&document, "The key %d lies in box %d. ", i, i%97)
		}
		task := rollout.Task{ID: "t", Row: fmt.Appendf(nil, `{"document": %q}`, document.String()[:chunks*chunkChars])}
		a := reading{replies: []string{"The key 7 lies in box 7."}}.newAgent(b, m)
		log := newDecisionLog(b)
		before := cpu()
		path, err := a.Play(b.Context(), agent.Expansion{Task: task, Branch: "0", Keep: true, Log: log.Answers(b.Context(), task.Key(), "0")})
		require.NoError(b, err)
		require.Len(b, foldcheck.Of(&path[len(path)-1].State, a.Abilities().Decode, nil).Notes, chunks)
		log.Finish(task.Key())
		return cpu() - before
	}
	var short, long time.Duration
	for b.Loop() {
		short += cost(100)
		long += cost(1000)
	}
	b.ReportMetric(long.Seconds()/short.Seconds(), "1000/100")
	b.ReportMetric(long.Seconds()/float64(b.N), "ms/fold")
}
