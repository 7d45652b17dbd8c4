package fake

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"focus/internal/testkit/gpu"
)

// probeIDs is the longest prompt that does not count for a batch, because clients probe a server at their start.
const probeIDs = 200

// gpuModel returns the engine of a server. Without a cache, there is none.
func (c Config) gpuModel() gpu.Model {
	m := gpu.Model{Slots: math.MaxInt, Step: c.Latency.PerToken.Seconds(), Prompt: c.Latency.PerPromptToken.Seconds(), Speed: 1}
	if c.Speed > 0 {
		m = gpu.H100(c.Speed)
	}
	m.Cache = cmp.Or(c.Cache, m.Cache)
	m.Slots = cmp.Or(c.Slots, m.Slots)
	return m
}

// simulate waits until the simulated GPU has sampled the reply.
func (s *Server) simulate(ctx context.Context, req *Request, reply *Reply, aborted <-chan struct{}) {
	before := Latency{Fixed: s.config.Latency.Fixed, Jitter: s.config.Latency.Jitter}.of(req, 0)
	due := time.Now().Add(before)
	s.waitUnless(ctx, before, aborted)
	if time.Now().Before(due) {
		reply.abort(0)
		return
	}
	if len(reply.Tokens) == 0 {
		return
	}
	r := s.gpu.Submit(req.Prompt, reply.Tokens)
	// This is deferred because stall ends the handler with a panic, and the request must leave the GPU then too.
	defer func() {
		var sampled int
		reply.Cached, sampled = s.gpu.End(r)
		if sampled < len(reply.Tokens) {
			reply.abort(sampled)
		}
	}()
	select {
	case <-r.Done:
		if f := s.config.fleet; f != nil && len(req.Prompt) > probeIDs {
			f.batch.Add(r)
		}
	case <-aborted:
	case <-ctx.Done():
		s.stall(ctx)
	case <-s.closed:
		s.stall(ctx)
	}
}

// ResetCache empties the KV cache, as an update of the weights does. It aborts the requests that use the cache.
func (s *Server) ResetCache() {
	if s.gpu != nil {
		s.gpu.Flush()
	}
}

// metrics reports the load under vLLM's names.
func (s *Server) metrics(w http.ResponseWriter) {
	load := gpu.Load{Running: len(s.engine.slots), Waiting: int(s.engine.waiting.Load())}
	var text []byte
	add := func(name string, value any) {
		text = fmt.Appendf(text, "vllm:%s{engine=\"0\",model_name=%q} %v\n", name, s.config.Model, value)
	}
	if s.gpu != nil {
		load = s.gpu.Load()
		add("prefix_cache_queries_total", load.Queries)
		add("prefix_cache_hits_total", load.Hits)
		add("num_preemptions_total", load.Preemptions)
		blocks := s.config.gpuModel().Cache / gpu.Block
		text = fmt.Appendf(text, `vllm:cache_config_info{block_size="%d",enable_prefix_caching="True",engine="0",kv_cache_size_tokens="%d",num_gpu_blocks="%d"} 1.0`+"\n",
			gpu.Block, blocks*gpu.Block, blocks)
	}
	add("num_requests_running", load.Running)
	add("num_requests_waiting", load.Waiting)
	add("kv_cache_usage_perc", load.Usage)
	_, _ = w.Write(text) // the client may have disconnected
}
