package background

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/internal/fake"
	"focus/policy/scripted"
	"focus/policy/server"
	"focus/rollout"
)

const (
	window = 16384
	// These are tokens. Replies and results vary by half of their mean.
	replyTokens, resultTokens, summaryTokens = 200, 600, 1100
	keptTokens, backgroundTokens             = 4096, 2048
	// The times are a quarter of those of gpu.H100, and of a tool that takes half a second.
	stepTime, prefillTime, toolTime = 1500 * time.Microsecond, 9 * time.Microsecond, 125 * time.Millisecond
)

// load is what a server has to do, and what it can hold.
type load struct{ rollouts, turns, slots, cache, connections int }

func BenchmarkIdleServer(b *testing.B) {
	saved := compare(b, load{rollouts: 2, turns: 100, slots: 16, cache: 1 << 20})
	require.GreaterOrEqual(b, saved, 12.0, "percent of the time saved")
}

// Four rollouts share each slot of the batch.
func BenchmarkBusyServer(b *testing.B) {
	compare(b, load{rollouts: 16, turns: 40, slots: 4, cache: 1 << 20})
}

// The cache holds one conversation, and the client sends one request at a time.
func BenchmarkSmallestServer(b *testing.B) {
	compare(b, load{rollouts: 2, turns: 40, slots: 1, cache: window, connections: 1})
}

// compare plays with and without the key at the same time, so that both meet the same load of the machine. It returns
// the percentage of a rollout's time that the key saves.
func compare(b *testing.B, l load) (saved float64) {
	for b.Loop() {
		var with, without cost
		plain, early := newRig(b, l, 0), newRig(b, l, backgroundTokens)
		var both sync.WaitGroup
		both.Go(func() { without = play(b, plain, l) })
		both.Go(func() { with = play(b, early, l) })
		both.Wait()
		saved = 100 * (1 - with.seconds/without.seconds)
		b.ReportMetric(saved, "%time-saved")
		b.ReportMetric(100*(with.tokens/without.tokens-1), "%more-tokens")
		b.ReportMetric(without.folds/float64(l.rollouts), "folds-without")
		b.ReportMetric(with.folds/float64(l.rollouts), "folds-with")
	}
	return saved
}

// cost has sums over the rollouts. Its tokens leave out the summaries that were not used.
type cost struct{ seconds, tokens, folds float64 }

func play(b *testing.B, a *agent.Agent, l load) (total cost) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range l.rollouts {
		all.Go(func() {
			began := time.Now()
			path, err := a.Play(b.Context(), agent.Expansion{Task: rollout.Task{ID: rollout.TaskID(strconv.Itoa(i))}, Branch: "0"})
			end := path[len(path)-1].State
			assert.NoError(b, err)
			assert.Equal(b, l.turns, end.TurnsTaken(), "%s: %v", end.Reason(), end.Failure)
			mu.Lock()
			defer mu.Unlock()
			total.seconds += time.Since(began).Seconds()
			total.tokens += float64(end.Generated())
			total.folds += float64(end.Folds())
		})
	}
	all.Wait()
	return total
}

// newRig returns an agent with a server of its own.
func newRig(b *testing.B, l load, background int) *agent.Agent {
	srv, err := fake.Start(fake.Config{
		Window: window, EOS: scripted.IMEnd, Script: reply, Slots: l.slots, Cache: l.cache,
		Latency: fake.Latency{PerToken: stepTime, PerPromptToken: prefillTime},
	})
	require.NoError(b, err)
	b.Cleanup(func() { _ = srv.Close() })

	keys := server.Defaults()
	keys.URL = srv.URL
	keys.Connections = l.connections
	p, err := server.New(keys, scripted.NewChat())
	require.NoError(b, err)
	b.Cleanup(func() { _ = p.Close() })
	require.NoError(b, p.Probe(b.Context()))

	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "files", Tools: []env.Tool[int]{env.NewTool("read", "Read a file.", read)},
		Open: func(_ context.Context, t rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User(fmt.Sprintf("Task %s: read all files.", t.ID))}, nil
		},
		Score: func(int) float64 { return 0 },
	})
	require.NoError(b, err)
	m, err := contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{KeepRecentTokens: keptTokens, BackgroundTokens: background})
	require.NoError(b, err)
	a, err := agent.New(agent.Config{Policy: p, Env: e, Context: contexts.WithoutStep(m), MaxSteps: l.turns, MaxTokens: 1024, FinalAnswer: new(false)})
	require.NoError(b, err)
	return a
}

// about returns a text whose length is within a half of mean.
func about(mean int, seed uint64) string {
	return strings.Repeat("x", mean/2+rand.New(rand.NewPCG(seed, 0)).IntN(mean))
}

type file struct {
	Name string `json:"name"`
}

// read is the tool. The state counts its calls, so both sides get the same results.
func read(_ context.Context, c env.Call[int], _ file) (env.Effect[int], error) {
	time.Sleep(toolTime)
	return env.Effect[int]{State: c.State + 1, Result: about(resultTokens, uint64(c.State))}, nil
}

// reply is the model. Each byte is a token. The client can ask for a long reply in parts.
func reply(r *fake.Request, out *fake.Reply) {
	const call = "<tool_call>\n{\"name\": \"read\", \"arguments\": {\"name\": \"a\"}}\n</tool_call>"
	const opening = "<|im_start|>assistant\n"
	prompt := string(scripted.Bytes{}.AppendBytes(nil, r.Prompt))
	at := strings.LastIndex(prompt, opening)
	if at < 0 || !strings.Contains(prompt, "read all files") {
		fake.Chain(32)(r, out) // the client probes the server
		return
	}
	// The length of the last result decides that of the reply.
	lastResult := prompt[max(0, strings.LastIndex(prompt[:at], "<|im_start|>")):at]
	text := about(replyTokens, uint64(len(lastResult)))[len(scripted.Encode(call)):] + call
	if strings.Contains(prompt, "Write exactly these parts") {
		text = strings.Repeat("s", summaryTokens)
	}
	out.Tokens = append(scripted.Encode(text[len(prompt)-at-len(opening):]), scripted.IMEnd)
}
