package tinylm

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"focus/internal/config/defaults"
	"focus/internal/host/hostlimit"
)

// Options sets the sizes of an Engine. With 0, a field has its default.
type Options struct {
	// Workers is the number of threads that compute. Default: one for each core.
	Workers int `yaml:"workers"`
	// Batch is the number of sequences that one worker computes together. More is not
	// faster, and each reply takes longer. Default 32.
	Batch int `yaml:"batch" default:"32"`
	// CacheBytes is about the maximum size of the prefix cache, in bytes. A negative number turns the cache off.
	// Default: it grows with the model, up to a quarter of the memory of the machine or container.
	CacheBytes int `yaml:"cache_bytes"`
	// Chunk is the maximum number of prompt tokens that one worker computes in one forward pass. With more, other
	// replies wait longer. It is at least 16. Default 128.
	Chunk int `yaml:"chunk" default:"128"`
}

func (o Options) withDefaults() Options {
	if o.Workers == 0 {
		o.Workers = runtime.GOMAXPROCS(0)
	}
	return defaults.Fill(o)
}

// Engine serves many requests on one model at the same time. Close it when done.
type Engine struct {
	model  *Model
	opts   Options
	prefix prefixCache
	done   sync.WaitGroup

	mu     sync.Mutex
	wake   sync.Cond
	queue  []*sequence
	active int // sequences held by workers
	closed bool
}

// NewEngine starts the workers of an engine.
func NewEngine(m *Model, o Options) (*Engine, error) {
	return newEngine(m, o, newCacheSize(m, o.CacheBytes, hostlimit.Look("/")))
}

func newEngine(m *Model, o Options, size *cacheSize) (*Engine, error) {
	o = o.withDefaults()
	if o.Workers < 1 || o.Batch < 1 || o.Chunk < blockLen {
		return nil, fmt.Errorf("tinylm engine: workers %d and batch %d must be positive, chunk %d at least %d",
			o.Workers, o.Batch, o.Chunk, blockLen)
	}
	e := &Engine{model: m, opts: o}
	e.wake.L = &e.mu
	e.prefix.init(size, m.blockBytes())
	for range o.Workers {
		e.done.Go(func() { (&worker{engine: e}).run() })
	}
	return e, nil
}

// Model returns the engine's model.
func (e *Engine) Model() *Model { return e.model }

// Close stops the engine and waits for its workers. Running requests return ErrClosed.
func (e *Engine) Close() error {
	e.mu.Lock()
	e.closed = true
	for _, q := range e.queue {
		q.fail(ErrClosed)
	}
	e.queue = nil
	e.wake.Broadcast()
	e.mu.Unlock()
	e.done.Wait()
	return nil
}

// do serves one request. The result depends only on the model and the request, not on other requests, the options or
// the number of threads.
func (e *Engine) do(ctx context.Context, r request) (result, error) {
	if err := r.check(&e.model.Config); err != nil {
		return result{}, err
	}
	if err := ctx.Err(); err != nil {
		return result{}, err
	}
	q := newSequence(ctx, &e.model.Config, r)
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		return result{}, ErrClosed
	}
	e.queue = append(e.queue, q)
	e.wake.Broadcast()
	e.mu.Unlock()
	select {
	case err := <-q.ended:
		return q.result, err
	case <-ctx.Done():
		return result{}, ctx.Err() // the worker drops the request at its next step
	}
}

// Score returns the raw logprob of each id given those before it; NaN for the first.
func (e *Engine) Score(ctx context.Context, ids []int32) ([]float32, error) {
	res, err := e.do(ctx, request{IDs: ids, Score: true})
	return res.Scores, err
}

// admit gives a worker that holds n sequences its share of the queue. If the worker holds none, admit waits for one.
// It returns false when the engine is closed. The argument gone is how many sequences the worker has finished since
// the last call.
func (e *Engine) admit(n, gone int) ([]*sequence, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.active -= gone
	for {
		if e.closed {
			return nil, false
		}
		// The share is rounded up, so that an idle worker can always take a waiting sequence.
		total := e.active + len(e.queue)
		share := min(e.opts.Batch, (total+e.opts.Workers-1)/e.opts.Workers)
		if take := min(share-n, len(e.queue)); take > 0 {
			got := slices.Clone(e.queue[:take])
			e.queue = slices.Delete(e.queue, 0, take)
			e.active += take
			return got, true
		}
		if n > 0 {
			return nil, true
		}
		e.wake.Wait()
	}
}
