package tinylm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// work completes the requests on one worker and returns how many positions it computed.
func work(t *testing.T, m *Model, cacheBytes int, reqs []request) (computed int, results []result) {
	t.Helper()
	e := &Engine{model: m, opts: Options{CacheBytes: cacheBytes}.withDefaults()}
	e.prefix.init(&cacheSize{bytes: int64(cacheBytes)}, m.blockBytes())
	w := &worker{engine: e}
	var all []*sequence
	for _, r := range reqs {
		all = append(all, newSequence(context.Background(), &m.Config, r))
	}
	for w.held = slices.Clone(all); len(w.held) > 0; {
		w.step()
		for _, s := range w.spans {
			computed += len(s.ids)
		}
	}
	for _, q := range all {
		results = append(results, q.result)
	}
	return computed, results
}

func TestEqualPrefixesAreComputedOnce(t *testing.T) {
	m := randomModel(smallShape, 8)
	prompt := randomIDs(rand.New(rand.NewPCG(1, 1)), 37, m.Vocab)
	same := make([]request, 6)
	for i := range same {
		same[i] = request{IDs: prompt, MaxTokens: 20} // greedy: all replies are equal
	}
	computed, results := work(t, m, 1<<20, same)
	require.Equal(t, 37+19, computed, "each position must be computed once, and the last sampled id never")
	for _, r := range results {
		require.Equal(t, results[0].IDs, r.IDs)
		require.Equal(t, results[0].Logprobs, r.Logprobs)
	}
	computed, alone := work(t, m, -1, same)
	require.Equal(t, 6*(37+19), computed)
	require.Equal(t, results[5].Logprobs, alone[5].Logprobs)

	// Replies that differ: each different prefix is computed once.
	for i := range same {
		same[i].Sampling = sampling{Temperature: 0.3, Seed: uint64(i)}
	}
	computed, results = work(t, m, 1<<20, same)
	different := map[string]bool{}
	for _, r := range results {
		for n := range r.IDs {
			different[fmt.Sprint(r.IDs[:n])] = true
		}
	}
	require.Equal(t, 36+len(different), computed)
}

// A conversation that goes on turn after turn stays in the cache, whatever else passes through. It leaves its prompt
// within a block, which it therefore copies; the original must stay too, because it is the way to the rest.
func TestPrefixesInUseAreNotEvicted(t *testing.T) {
	m := randomModel(smallShape, 9)
	e := startEngine(t, m, Options{Workers: 1, CacheBytes: 40 * m.blockBytes()})
	rng := rand.New(rand.NewPCG(2, 2))
	prompt := randomIDs(rng, 21, m.Vocab)
	do(t, e, request{IDs: append(slices.Clone(prompt), 1, 2, 3), MaxTokens: 1})
	conversation := append(slices.Clone(prompt), 4)
	for known := 21; len(conversation) < 200; conversation = append(conversation, randomIDs(rng, 7, m.Vocab)...) {
		require.Equal(t, known, do(t, e, request{IDs: conversation, MaxTokens: 1}).Cached)
		known = len(conversation)
		do(t, e, request{IDs: randomIDs(rng, 20*blockLen-100, m.Vocab), MaxTokens: 1})
	}
}

// Siblings that different workers serve at the same time compute their prompt once between them.
func TestSiblingsOfAllWorkersShareTheirPrompt(t *testing.T) {
	m := randomModel(smallShape, 10)
	prompt := randomIDs(rand.New(rand.NewPCG(3, 3)), 240, m.Vocab)
	for _, workers := range []int{1, 2, 8} {
		e := startEngine(t, m, Options{Workers: workers, Chunk: blockLen})
		computed := make(chan int)
		for i := range 8 {
			go func() {
				r, err := e.do(t.Context(), request{IDs: prompt, MaxTokens: 10, Sampling: sampling{Temperature: 1, Seed: uint64(i)}})
				assert.NoError(t, err)
				computed <- len(prompt) - r.Cached
			}()
		}
		total := 0
		for range 8 {
			total += <-computed
		}
		require.Equal(t, len(prompt), total, "%d workers", workers)
	}
}
