package gateway

import (
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// BenchmarkFoldedTurns plays a program that appends. It reports, for each turn, the CPU time and the memory that the
// session keeps. It leaves out the reading of a request, which is parsing it and finding its history in the forest.
func BenchmarkFoldedTurns(b *testing.B) {
	for _, turns := range []int{40, 400, 4000} {
		b.Run(strconv.Itoa(turns), func(b *testing.B) {
			c := agent.Config{Policy: scripted.NewWindow(reader(usualNotes), 4000), MaxSteps: turns, Context: summarizer(b, contexts.SummarizeConfig{})}
			m, err := NewModel(c, Rules{})
			require.NoError(b, err)
			var s *Session
			before, started := liveBytes(), cpuTime(b)
			for b.Loop() {
				s = newSession(b.Context(), m, agent.Expansion{}, nil, Past{})
				appendPages(b, s.scheduler, turns)
				_, err := s.Finish(rollout.StopAnswered, nil)
				require.NoError(b, err)
			}
			b.ReportMetric(float64((cpuTime(b)-started).Microseconds())/float64(b.N*turns), "CPU-µs/turn")
			b.ReportMetric(float64(liveBytes()-before)/float64(turns), "kept-B/turn")
			require.Positive(b, s.state.Folds())
		})
	}
}

// appendPages takes turns as [scheduler.tryAdmit] does after it has located a request.
func appendPages(b *testing.B, s *scheduler, turns int) {
	tools := []rollout.ToolSchema{{Name: "f", Parameters: []byte(`{"type": "object"}`)}}
	history := []wire.Message{{Message: rollout.User("Solve it.")}}
	known := s.forest.rootOf(tools)
	for i := range turns {
		s.mu.Lock()
		choices, err := s.newChoices(&wire.Request{API: wire.Chat, Tools: tools}, history, known)
		require.NoError(b, err)
		t := choices[0]
		s.startGeneration(s.model.toolAgent, t)
		s.mu.Unlock()
		<-t.done
		require.NoError(b, t.err)
		s.stopWaiting(choices, sent)
		known = t.replyNode
		history = append(history, known.message, wire.Message{Message: rollout.ToolResult(t.reply.Calls[0], page(i))})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func liveBytes() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
