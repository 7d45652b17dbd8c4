package replies

import (
	"context"
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// BenchmarkOpen opens the log of 5,000 tasks with 8 rollouts of 5 turns each.
func BenchmarkOpen(b *testing.B) {
	const tasks, each = 5000, 40
	dir := b.TempDir()
	l := open(b, dir)
	payload := appendReply(nil, long(100))
	for task := range tasks {
		for request := range uint64(each) {
			l.add(kindReply, name{taskHash(strconv.Itoa(task)), request}, payload)
		}
	}
	require.NoError(b, l.Close())
	b.SetBytes(l.written)
	for b.Loop() {
		before := heap()
		l := open(b, dir)
		b.ReportMetric(float64(heap()-before)/(tasks*each), "B/reply")
		require.NoError(b, l.Close())
	}
}

func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func BenchmarkReplay(b *testing.B) {
	l := open(b, b.TempDir())
	src := l.source(echoes())
	ask(b, src, "a", 1)
	for b.Loop() {
		ask(b, src, "a", 1)
	}
}

func BenchmarkAdd(b *testing.B) {
	l := open(b, b.TempDir())
	c := long(300)
	request := uint64(0)
	for b.Loop() {
		request++
		l.add(kindReply, name{request / 40, request}, appendReply(nil, c))
	}
}

// BenchmarkAsk measures what the log adds to a request that it cannot answer.
func BenchmarkAsk(b *testing.B) {
	src := open(b, b.TempDir()).source(instant{echoes(), long(32)})
	ctx := policy.WithOrigin(b.Context(), policy.Origin{Session: "a"})
	p := policy.Prompt{Tokens: rollout.NewTokens(make([]rollout.TokenID, 128)...)}
	sp := rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 32, StopIDs: []rollout.TokenID{1, 2}}
	for b.Loop() {
		sp.Seed++
		if _, err := src.Generate(ctx, p, sp); err != nil {
			b.Fatal(err)
		}
	}
}

// instant always has the same reply.
type instant struct {
	*scripted.Policy
	reply rollout.Completion
}

func (i instant) Generate(context.Context, policy.Prompt, rollout.SamplingParams) (rollout.Completion, error) {
	return i.reply, nil
}
