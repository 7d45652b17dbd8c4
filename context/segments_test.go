package contexts_test

import (
	"context"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// segmented plays one reply of n segments. It returns the checkpoint after each segment,
// as a search tree keeps them.
func segmented(t testing.TB, n int) []rollout.State {
	const size = 64
	piece := scripted.Encode(strings.Repeat("x", size))
	say := func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if int(c.N) == n-1 {
			return []rollout.TokenID{scripted.IMEnd}, nil
		}
		return piece, nil
	}
	a, err := agent.New(agent.Config{
		Policy: scripted.NewWindow(say, 2*size*n+1000), Env: environment(t, envConfig{Words: true}), Context: contexts.Segments{Tokens: size}, MaxSteps: n,
	})
	require.NoError(t, err)
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	out := make([]rollout.State, 0, n)
	for !s.Done() {
		s, err = a.Advance(t.Context(), s)
		require.NoError(t, err)
		out = append(out, s)
	}
	require.Len(t, out, n)
	require.Len(t, s.Messages.At(s.Messages.Len()-1).Whole().Content, size*(n-1))
	return out
}

// Memory grows in proportion to the number of segments, even if every checkpoint is kept.
func TestSegmentsTakeLinearMemory(t *testing.T) {
	held := func(n int) float64 {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		kept := segmented(t, n)
		runtime.GC()
		runtime.ReadMemStats(&after)
		runtime.KeepAlive(kept)
		return float64(after.HeapAlloc) - float64(before.HeapAlloc)
	}
	held(10) // what is made once
	short, long := held(250), held(1000)
	t.Logf("250 segments hold %.0f bytes, 1000 hold %.0f", short, long)
	require.Less(t, long, 5*short)
}

// BenchmarkSegments shows the bytes that a reply of a thousand segments allocates.
func BenchmarkSegments(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		segmented(b, 1000)
	}
}
