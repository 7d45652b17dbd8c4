package fake

import (
	"container/list"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/rollout"
)

// cacheBlock is the number of ids that are cached together, as in vLLM.
const cacheBlock = 16

// engine has the slots and the prefix cache of a server.
type engine struct {
	slots   chan struct{}
	waiting atomic.Int64
	// aborts has a channel for each request that can be aborted, by its name in an abort.
	aborts sync.Map

	mu     sync.Mutex
	blocks map[uint64]*list.Element
	used   list.List // the keys of blocks, the least recently used last
	held   int       // ids of running requests
}

// compute waits for a slot, and then for the latency of the reply and of the part of the prompt
// that is not cached.
func (s *Server) compute(ctx context.Context, req *Request, reply *Reply) {
	e, latency := &s.engine, s.config.Latency.of(req, len(reply.Tokens))
	var aborted chan struct{}
	if s.config.Interruptible {
		name := req.name()
		aborted = make(chan struct{})
		e.aborts.Store(name, aborted)
		defer e.aborts.Delete(name)
	}
	if s.config.Slots > 0 {
		if !s.takeSlot(ctx, aborted) {
			reply.abort(0)
			return
		}
		defer func() { <-e.slots }()
	}
	if s.config.Cache > 0 {
		reply.Cached = min(e.use(req.Prompt, s.config.Cache, len(req.Prompt)), len(req.Prompt)-1)
		defer e.use(slices.Concat(req.Prompt, reply.Tokens), s.config.Cache, -len(req.Prompt))
		latency -= time.Duration(reply.Cached) * s.config.Latency.PerPromptToken
	}
	due := time.Now().Add(latency)
	s.waitUnless(ctx, latency, aborted)
	if left := time.Until(due); left > 0 {
		reply.abort(len(reply.Tokens) - 1 - int(left/max(1, s.config.Latency.PerToken)))
	}
}

// abort ends a reply after n ids.
func (rep *Reply) abort(n int) {
	rep.cut(max(0, n))
	rep.Finish = rollout.FinishAbort
}

func (s *Server) takeSlot(ctx context.Context, aborted <-chan struct{}) bool {
	s.engine.waiting.Add(1)
	defer s.engine.waiting.Add(-1)
	select {
	case s.engine.slots <- struct{}{}:
	case <-aborted:
		return false
	case <-ctx.Done():
		s.stall(ctx)
	case <-s.closed:
		s.stall(ctx)
	}
	return true
}

// use puts ids into a cache of a size and returns how many were there. It adds held to the ids of
// running requests. The end of a sequence is evicted before its start.
func (e *engine) use(ids []rollout.TokenID, size, held int) (cached int) {
	var keys []uint64
	var m model
	for i, id := range ids {
		if m.see(id); (i+1)%cacheBlock == 0 {
			keys = append(keys, m.h)
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.held += held
	for _, key := range slices.Backward(keys) {
		if at := e.blocks[key]; at != nil {
			e.used.MoveToFront(at)
			cached += cacheBlock
		} else {
			e.blocks[key], cached = e.used.PushFront(key), 0
		}
	}
	for e.used.Len()*cacheBlock > size {
		delete(e.blocks, e.used.Remove(e.used.Back()).(uint64))
	}
	return cached
}

// metrics reports the load under vLLM's names.
func (s *Server) metrics(w http.ResponseWriter) {
	e := &s.engine
	e.mu.Lock()
	usage := min(1, float64(e.held)/float64(max(1, s.config.Cache)))
	e.mu.Unlock()
	for name, value := range map[string]any{"num_requests_running": len(e.slots), "num_requests_waiting": e.waiting.Load(), "kv_cache_usage_perc": usage} {
		_, _ = fmt.Fprintf(w, "vllm:%s{engine=\"0\",model_name=%q} %v\n", name, s.config.Model, value) // the client may have disconnected
	}
}

// SetWeights sets the name that /weight_info gives. A server has that route only after the first call.
func (s *Server) SetWeights(name string) { s.weights.Store(&name) }
