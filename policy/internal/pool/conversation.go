package pool

import (
	"cmp"
	"context"
	"time"

	"focus/rollout"
)

// Conversation is a series of requests, of which each usually continues the one before. It has one
// request at a time.
type Conversation[S any] struct {
	pool *Pool[S]
	task *task
	// scout says that it is the first of its task, or its first branch.
	scout bool
	// urgent says that it is one short request, for which other conversations wait.
	urgent bool
	// length is in the unit of [lengths], and began is the clock there from which its age counts.
	length, began float64

	// prompt is that of the last request, and keys has one key for each of its whole blocks.
	prompt rollout.Tokens
	keys   []uint64
	// tail is the number of its tokens after the last key: the rest of the prompt, the reply that it has
	// or expects, and the observation that it expects. They are never shared.
	tail int
	// draining is its part of the draining tokens of the member that serves it.
	draining int

	rank
	// home is the member whose resident it is, and serving the one with its open request. Each can be nil.
	home, serving *Member[S]
	// heapIndex is its index in the residents of its home, or else in the pool's waiting.
	heapIndex int
	link[S]

	// pending is true from Acquire until the request is granted.
	pending bool
	avoid   *Member[S]
	// requestOrder is the pool's counter at its last request; 0 before the first.
	requestOrder uint64
	// onGrant gets the member of a request, or nil if no member is up. That of Acquire sends it to granted.
	onGrant func(*Member[S])
	granted chan *Member[S]
	// since is when its last request began or ended.
	since time.Time

	// repeated is how many ids of the prompt any server has computed before.
	repeated int
	// lastLength is the length of the last prompt with its reply.
	lastLength int
	// expectedCached is how many ids of the prompt its home should have.
	expectedCached int
	// flushes is that of the pool at its last grant.
	flushes int
	// samples says that the last request is for a reply, and not for logprobs of its prompt.
	samples bool
}

// Request is what a conversation asks for.
type Request[S any] struct {
	Prompt rollout.Tokens
	// Max is the most ids of the reply.
	Max int
	// Avoid is the member on which the last attempt failed.
	Avoid *Member[S]
}

// Reply is what a request got. It is zero if the request sampled nothing.
type Reply struct {
	// Tokens is the number of sampled ids.
	Tokens int
	// Cached is how many ids of the prompt were in the server's cache; -1 is unknown.
	Cached  int
	Version rollout.PolicyVersion
}

// Begin returns a new conversation of a task, which the caller must end. The name can be empty.
func (p *Pool[S]) Begin(task string) *Conversation[S] { return p.BeginRow(task, "") }

// BeginRow is like Begin for a task that can come again. row is its name in every epoch, or empty.
func (p *Pool[S]) BeginRow(task, row string) *Conversation[S] {
	c := &Conversation[S]{pool: p, granted: make(chan *Member[S], 1)}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.join(c, task, row)
	return c
}

// BeginUrgent is like Begin for one short request that other conversations wait for. It needs a slot, but no
// room in a cache: the residents that wait for it would never free any.
func (p *Pool[S]) BeginUrgent() *Conversation[S] {
	c := p.Begin("")
	c.urgent = true
	return c
}

// Of reports whether p has begun the conversation.
func (c *Conversation[S]) Of(p *Pool[S]) bool { return c.pool == p }

// size returns the number of its tokens, with those that it expects.
func (c *Conversation[S]) size() int { return len(c.keys)*block + c.tail }

// Acquire waits for a member. Unless it returns an error, the caller must call Release.
func (c *Conversation[S]) Acquire(ctx context.Context, r Request[S]) (*Member[S], error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c.Submit(r, func(m *Member[S]) { c.granted <- m })
	select {
	case m := <-c.granted:
		if m == nil {
			return nil, ErrEmpty
		}
		return m, nil
	case <-ctx.Done():
	}
	c.pool.change(func() {
		if c.pending {
			c.withdraw()
			return
		}
		// The grant came at the same time as the cancellation. The caller will not release its slot.
		if m := <-c.granted; m != nil {
			c.endRequest(Reply{})
		}
	})
	return nil, ctx.Err()
}

// Submit is like Acquire for a caller that cannot wait. onGrant gets the member, or nil if none is up. It is
// called under the pool's lock.
func (c *Conversation[S]) Submit(r Request[S], onGrant func(*Member[S])) {
	// Only this goroutine writes the keys, so the new ones are computed outside the lock. A prompt that
	// does not continue the last one, as after a fold, keeps none of the old keys.
	var keys []uint64
	if r.Prompt.HasPrefix(c.prompt) {
		keys = c.keys
	}
	kept := len(keys)
	keys = appendKeys(keys, r.Prompt)
	c.pool.change(func() {
		c.onGrant = onGrant
		c.submit(r, keys, kept)
	})
}

// submit makes the conversation queued or waiting. The first kept of the keys are those of the last request.
func (c *Conversation[S]) submit(r Request[S], keys []uint64, kept int) {
	p := c.pool
	home := c.home
	isFirst := c.requestOrder == 0

	c.expectedCached = max(0, kept*block-missSlack)
	c.repeated = 0
	if kept > 0 {
		c.repeated = min(r.Prompt.Len(), c.lastLength)
		p.addObservation(r.Prompt.Len()-c.repeated, p.now().Sub(c.since))
	}
	if home != nil {
		// A turn keeps all blocks, and releases only the tail. A fold from 6,400 tokens to 1,500 releases
		// all 100 blocks, and those of the new prompt are held below.
		c.unlink()
		home.release(c, kept)
	}
	c.setRequest(r, keys)

	switch {
	case home != nil:
		// A resident does not have to be admitted again, because its prefix is in the cache. If it has
		// outgrown the budget, the ranks decide who is evicted.
		home.hold(c, kept)
		p.placeResident(c)
	case isFirst && r.Prompt.Len() > c.task.firstPrompt:
		// The task began with 400 tokens and this conversation begins with 9,000, so it is probably a branch of
		// another one. If it waited like a new one, the server could drop those 9,000 in the meantime.
		c.markBranch()
		c.rerank()
		p.placeBranch(c)
	default:
		// It is new or was evicted, and must not take tokens from the residents.
		p.waiting.add(c)
	}
}

// setRequest records a new request, with the size and the rank that follow from it.
func (c *Conversation[S]) setRequest(r Request[S], keys []uint64) {
	p := c.pool
	p.counter++
	c.requestOrder = p.counter
	c.pending = true
	c.avoid = r.Avoid
	c.samples = r.Max > 1
	c.prompt = r.Prompt
	c.keys = keys
	c.tail = r.Prompt.Len()%block + p.replyReserve(r.Max) + p.observationReserve()
	c.task.firstPrompt = cmp.Or(c.task.firstPrompt, r.Prompt.Len())
	c.rerank()
}

// withdraw takes back a request that was not granted.
func (c *Conversation[S]) withdraw() {
	c.pending = false
	if c.home != nil {
		// Its new prompt was counted, but never reached the server.
		c.evict()
	} else {
		c.pool.waiting.remove(c)
	}
}

// Release ends the open request. A resident keeps its tokens.
// It returns how many ids of the prompt had been computed before.
func (c *Conversation[S]) Release(r Reply) (repeated int) {
	c.pool.change(func() {
		repeated = c.repeated
		c.endRequest(r)
	})
	return repeated
}

// endRequest frees the slot of the open request, and makes a resident idle.
func (c *Conversation[S]) endRequest(r Reply) {
	p := c.pool
	m := c.serving
	now := p.now()
	m.open--
	p.open--
	m.draining -= c.draining
	c.draining = 0
	if r.Tokens > 0 {
		p.addReply(r.Tokens, now.Sub(c.since))
		m.observeReply(c, r)
		c.advance(r.Tokens)
		p.rerankWaiting()
		c.lastLength = c.prompt.Len() + r.Tokens
	}
	reserved := c.tail
	c.tail = c.prompt.Len()%block + r.Tokens + p.observationReserve()
	c.serving = nil
	c.since = now
	if c.home != nil {
		// The reply takes the place of its reserve. If 1,024 tokens were reserved and 100 came, 924 are free.
		m.used += c.tail - reserved
		m.idle.push(c)
	}
}

// End frees the tokens of a conversation that has no open request.
func (c *Conversation[S]) End() {
	c.pool.change(func() {
		if c.home != nil {
			c.evict()
		}
		c.pool.leave(c)
	})
}
