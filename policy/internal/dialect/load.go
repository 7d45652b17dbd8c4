package dialect

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"focus/policy/internal/pool"
)

// loadMetrics has the names under which a server reports its load to Prometheus.
type loadMetrics struct {
	running, waiting string
	// cache has the names that different releases give to the metric for the used part of the KV cache.
	cache []string
	// rank is the label that tells the data-parallel ranks apart.
	rank string
}

// rankMetrics is what a server's Prometheus metrics say about one data-parallel rank.
type rankMetrics struct {
	pool.Load
	// externalQueried and externalHits count the tokens that vLLM has looked up through a KV connector.
	externalQueried, externalHits float64
}

// read implements [Dialect.Load].
func (m loadMetrics) read(ctx context.Context, c *Conn) ([]pool.Load, error) {
	var text []byte
	if err := c.Call(ctx, "/metrics", nil, &text); err != nil {
		return nil, err
	}
	loads := m.parse(string(text))
	if len(loads) == 0 {
		return nil, ErrNoRoute
	}
	return loads, nil
}

// parse returns the load of each rank that reports its running requests, in the order of their numbers.
// With --data-parallel-hybrid-lb, an address of vLLM can have the engines 4 to 7, and a request names them
// 0 to 3 (vLLM 0.32.0, get_core_engine_for_request in v1/engine/core_client.py).
func (m loadMetrics) parse(text string) (loads []pool.Load) {
	ranks := map[int]*rankMetrics{}
	runs := map[int]bool{}
	of := func(rest string) *rankMetrics {
		n := m.rankIn(rest)
		if ranks[n] == nil {
			ranks[n] = new(rankMetrics)
		}
		return ranks[n]
	}
	for line := range strings.Lines(text) {
		name := line[:max(0, strings.IndexAny(line, "{ "))]
		switch rest := line[len(name):]; {
		case name == m.running:
			of(rest).Running += int(gauge(rest))
			runs[m.rankIn(rest)] = true
		case name == m.waiting:
			of(rest).Waiting += int(gauge(rest))
		case slices.Contains(m.cache, name):
			r := of(rest)
			r.Cache = max(r.Cache, gauge(rest))
		case name == "vllm:prefix_cache_queries_total":
			of(rest).Queried += counter(rest)
		case name == "vllm:prefix_cache_hits_total":
			of(rest).Hits += counter(rest)
		case name == "vllm:external_prefix_cache_queries_total":
			of(rest).externalQueried += counter(rest)
		case name == "vllm:external_prefix_cache_hits_total":
			of(rest).externalHits += counter(rest)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(runs)) {
		loads = append(loads, ranks[n].load())
	}
	return loads
}

// rankIn returns the data-parallel rank in the labels of a metric, or 0 if they name none.
func (m loadMetrics) rankIn(rest string) int {
	for _, before := range []string{"{", ","} {
		if _, after, ok := strings.Cut(rest, before+m.rank+`="`); ok {
			value, _, _ := strings.Cut(after, `"`)
			n, _ := strconv.Atoi(value) // a label that is no number counts as rank 0
			return n
		}
	}
	return 0
}

// load returns the load of a rank, with the cache hits of the GPU and of a KV connector added up. vLLM asks the
// connector only for the tokens that the GPU lacks (vLLM 0.32.0, schedule in v1/core/sched/scheduler.py). A prompt of
// 1,000 tokens, with 600 on the GPU and 300 more on the CPU, counts 600 hits of 1,000, and 300 external hits of 400.
func (r *rankMetrics) load() pool.Load {
	l := r.Load
	// Without a prefix cache on the GPU, only the connector counts the prompt.
	l.Queried = max(l.Queried, l.Hits+r.externalQueried)
	l.Hits += r.externalHits
	// Every vLLM has the counter of external queries, but it grows only with a KV connector.
	l.Offloads = r.externalQueried > 0
	return l
}

// Sum returns the load of several ranks together.
func Sum(loads []pool.Load) (sum pool.Load) {
	for _, l := range loads {
		sum.Running += l.Running
		sum.Waiting += l.Waiting
		sum.Cache = max(sum.Cache, l.Cache)
		sum.Queried += l.Queried
		sum.Hits += l.Hits
		sum.Offloads = sum.Offloads || l.Offloads
	}
	return sum
}
