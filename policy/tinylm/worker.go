package tinylm

import (
	"context"
	"math"
	"slices"
)

// sequence is a request that a worker computes.
type sequence struct {
	ctx     context.Context
	req     request
	room    int     // most ids to sample
	ids     []int32 // the prompt and the ids sampled so far
	kv      kvCache
	read    int // number of positions whose logits were read or are not needed
	sampler *sampler
	result  result
	ended   chan error // gets one value; buffered, because the caller may have gone
}

func newSequence(ctx context.Context, c *Config, r request) *sequence {
	q := &sequence{ctx: ctx, req: r, ids: slices.Clone(r.IDs), ended: make(chan error, 1)}
	q.room = min(r.MaxTokens, c.Window-len(r.IDs))
	q.sampler = newSampler(r.Sampling, r.Mode)
	q.result.Matched = -1
	if r.Score {
		q.result.Scores = append(make([]float32, 0, len(r.IDs)), float32(math.NaN()))
		q.read = max(0, r.from-1)
	} else {
		q.read = len(r.IDs) - 1
	}
	return q
}

func (q *sequence) fail(err error) { q.ended <- err }

// worker computes a batch of sequences: prompts in chunks, replies one id at a time.
type worker struct {
	engine *Engine
	held   []*sequence
	batch  []*sequence // the sequences with a span in this step
	spans  []span
	rows   []row // positions whose logits are read in this step
	mem    scratch
}

func (w *worker) run() {
	gone := 0
	for {
		got, open := w.engine.admit(len(w.held), gone)
		w.held = append(w.held, got...)
		if !open {
			for _, q := range w.held {
				q.fail(ErrClosed)
			}
			return
		}
		before := len(w.held)
		w.held = slices.DeleteFunc(w.held, func(q *sequence) bool { return q.ctx.Err() != nil })
		w.step()
		w.forget()
		gone = before - len(w.held)
	}
}

// forget drops what the last step referred to: an idle worker must not keep finished sequences in memory.
func (w *worker) forget() {
	clear(w.batch)
	clear(w.spans)
	clear(w.rows)
	clear(w.mem.rows)
}

// step computes one span for each planned sequence, gives all sequences the logits they need, and drops those that
// have finished.
func (w *worker) step() {
	w.plan()
	if len(w.spans) > 0 {
		w.engine.model.forward(&w.mem, w.spans)
	}
	for i, q := range w.batch {
		w.engine.prefix.insert(&q.kv, q.ids, q.kv.n-len(w.spans[i].ids))
	}
	w.read()
	w.held = slices.DeleteFunc(w.held, func(q *sequence) bool {
		if !q.finished() {
			return false
		}
		q.ended <- nil
		return true
	})
}

// read makes the logits that sequences wait for and hands them over. A prompt that is scored waits for many rows, also
// when all of it was in the cache; those of one step are at most Chunk.
func (w *worker) read() {
	w.rows = w.rows[:0]
	scored, reads := w.engine.opts.Chunk, make([]int, len(w.held))
	for i, q := range w.held {
		if reads[i] = q.ready(); reads[i] > 1 {
			reads[i] = min(reads[i], scored)
			scored -= reads[i]
		}
		for n := range reads[i] {
			w.rows = append(w.rows, row{&q.kv, q.read + n})
		}
	}
	m := w.engine.model
	logits := m.predict(&w.mem, w.rows)
	for i, q := range w.held {
		for range reads[i] {
			q.take(logits[:m.Vocab])
			logits = logits[stride(m.Vocab):]
		}
	}
}

// plan chooses this step's spans. What the cache holds is not computed. Prompts are read in order of arrival, at most
// Chunk positions a step. A sequence whose next position another one is computing, here or in another worker, is left
// out: it finds that position in the cache later. If all are left out, plan waits for the first.
func (w *worker) plan() {
	w.batch, w.spans = w.batch[:0], w.spans[:0]
	cache, budget, left := &w.engine.prefix, w.engine.opts.Chunk, 0
	for _, q := range w.held {
		if budget == 0 && len(q.ids)-q.kv.n > 1 {
			continue
		}
		before := q.kv.n
		free := cache.take(&q.kv, q.ids)
		q.result.Cached += max(0, min(q.kv.n, len(q.req.IDs))-before)
		n := len(q.ids) - q.kv.n
		if !free {
			left++
		}
		if !free || n == 0 {
			continue
		}
		if n > 1 {
			n = min(n, budget)
			budget -= n
		}
		w.batch = append(w.batch, q)
		w.spans = append(w.spans, span{seq: &q.kv, ids: q.ids[q.kv.n : q.kv.n+n]})
	}
	if left > 0 && left == len(w.held) {
		cache.wait(&w.held[0].kv, w.held[0].ids)
	}
}

// end is how many positions have logits that the request needs. The logits of the last position are only needed for
// sampling.
func (q *sequence) end() int {
	if q.room == 0 {
		return len(q.ids) - 1
	}
	return len(q.ids)
}

// ready is how many computed positions have logits that the sequence still has to read.
func (q *sequence) ready() int { return max(0, min(q.kv.n, q.end())-q.read) }

func (q *sequence) finished() bool {
	return q.result.Finish != "" || q.kv.n == len(q.ids) && q.read == q.end()
}

// take handles the logits of the next position: it scores the next prompt id or samples a new id.
func (q *sequence) take(logits []float32) {
	q.read++
	if q.read < len(q.ids) {
		q.result.Scores = append(q.result.Scores, q.sampler.logprob(logits, q.ids[q.read]))
		q.addTop(logits)
		return
	}
	id, lp := q.sampler.draw(logits)
	q.ids = append(q.ids, id)
	q.result.IDs = append(q.result.IDs, id)
	q.result.Logprobs = append(q.result.Logprobs, lp)
	if q.req.sampled != nil {
		q.req.sampled.Add(1)
	}
	if q.req.Top > 0 {
		q.result.Top.K = q.req.Top
		q.result.Top.Add(q.sampler.top(logits, q.req.Top))
	}
	if q.req.onToken != nil {
		top := q.result.Top.Row(len(q.result.IDs) - 1)
		q.req.onToken(id, lp, top.Kept(), top.Logprobs[:len(top.Kept())])
	}
	if q.req.Masks {
		q.result.Masks = append(q.result.Masks, q.sampler.kept(id))
	}
	if slices.Contains(q.req.Stop, id) {
		q.result.Finish, q.result.Matched = finishStop, id
	} else if q.req.ends != nil && q.req.ends(q.result.IDs) {
		q.result.Finish = finishStop
	} else if len(q.result.IDs) == q.room || q.req.loops(q.result.IDs) {
		q.result.Finish = finishLength
	}
}
