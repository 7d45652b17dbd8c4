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
	// scout says that this is the first conversation of its task, or the task's first branch. It may go ahead, to show
	// how long the others get.
	scout bool
	// urgent says that the conversation is one short request for which other conversations wait.
	urgent bool
	// length is the conversation's length so far, in the unit of [lengths]. began is the value of [lengths].clock from
	// which its age counts.
	length, began float64

	// prompt is the prompt of the last request, and keys has one hash for each of its whole blocks.
	prompt rollout.Tokens
	keys   []uint64
	// tail is the number of the conversation's tokens after its last whole block: the rest of the prompt, the reply
	// that it has or expects, and the observation that it expects. These tokens are never shared.
	tail int
	// draining is the number of tokens that the conversation's open request still holds on its server after an
	// eviction.
	draining int

	rank
	// home is the server against whose cache the conversation's tokens count, and serving is the server that has its
	// open request. Each can be nil.
	home, serving *Member[S]
	// heapIndex is the conversation's index in the heap of its server's residents, or else in the pool's heap of
	// waiting conversations.
	heapIndex int
	link[S]

	// pending is true from Acquire until the request is granted.
	pending bool
	avoid   *Member[S]
	// requestOrder is the value of the pool's counter at the conversation's last request, or 0 before the first.
	requestOrder uint64
	// onGrant is called with the server that takes a request, or with nil if no server is up. Acquire sets it to a
	// function that sends the server to the channel granted.
	onGrant func(*Member[S])
	granted chan *Member[S]
	// since is the time at which the conversation's last request began or ended.
	since time.Time

	// repeated is how many ids of the prompt any server has computed before.
	repeated int
	// lastLength is the length of the last prompt with its reply.
	lastLength int
	// expectedCached is how many tokens of the prompt the conversation's server should find in its cache.
	expectedCached int
	// flushes is the number of weight updates that the pool had seen when the conversation's last request was granted.
	flushes int
	// samples says that the last request is for a reply, and not for logprobs of its prompt.
	samples bool
}

// Request describes the next request of a conversation to the pool.
type Request[S any] struct {
	Prompt rollout.Tokens
	// Max is the most ids of the reply.
	Max int
	// Avoid is the server on which the last attempt of this request failed.
	Avoid *Member[S]
}

// Reply tells the pool the result of a request. It is zero if the request sampled nothing.
type Reply struct {
	// Tokens is the number of sampled ids.
	Tokens int
	// Cached is how many ids of the prompt were in the server's cache; -1 is unknown.
	Cached  int
	Version rollout.PolicyVersion
}

// Begin returns a new conversation of a task, which the caller must end. The task's name can be empty.
func (p *Pool[S]) Begin(task string) *Conversation[S] { return p.BeginRow(task, "") }

// BeginRow is like Begin for a task that can come again in a later epoch. row is a name that the task has in every
// epoch, or empty.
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

// Of reports whether the conversation belongs to the pool p.
func (c *Conversation[S]) Of(p *Pool[S]) bool { return c.pool == p }

// size returns the number of tokens that the conversation needs in a KV cache, including the reply and the observation
// that it expects.
func (c *Conversation[S]) size() int { return len(c.keys)*block + c.tail }

// Acquire waits until a server may take the conversation's request, and returns that server. Unless it returns an
// error, the caller must call Release.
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
		// The request was granted at the same time as it was cancelled. Free its slot here, because the caller will not
		// call Release.
		if m := <-c.granted; m != nil {
			c.endRequest(Reply{})
		}
	})
	return nil, ctx.Err()
}

// Submit is like Acquire for a caller that cannot wait. onGrant gets the server for the request, or nil if none is up.
// It is called under the pool's lock.
func (c *Conversation[S]) Submit(r Request[S], onGrant func(*Member[S])) {
	// Only this goroutine writes the hashes of the prompt's blocks, so the new ones are computed outside the lock. A
	// prompt that does not continue the last one, as after a fold, keeps none of the old hashes.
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

// submit queues a request on the conversation's server, or lets it wait for admission. keys are the hashes of the
// prompt's blocks, of which the first kept are unchanged since the last request.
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
		// An ordinary turn keeps all its blocks in the count of the cache, and releases only the tail. A fold from
		// 6,400 tokens to 1,500 releases all 100 blocks, and the blocks of the new prompt are counted below.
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
		// The conversation is new or was evicted. It waits for admission, because it must not take room from the
		// residents.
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

// withdraw takes back a conversation's request that has not been granted yet.
func (c *Conversation[S]) withdraw() {
	c.pending = false
	if c.home != nil {
		// The conversation's new prompt was counted against the cache, but never reached the server.
		c.evict()
	} else {
		c.pool.waiting.remove(c)
	}
}

// Release ends the conversation's open request. A resident keeps its room in the cache. Release returns how many tokens
// of the prompt had been computed before.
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
	p.lastEnd = now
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
		// Count the real reply in place of the tokens that were reserved for it. If 1,024 tokens were reserved and 100
		// came, 924 are free.
		m.used += c.tail - reserved
		m.idle.push(c)
	}
}

// End frees a conversation's room in the cache. The conversation must have no open request.
func (c *Conversation[S]) End() {
	c.pool.change(func() {
		if c.home != nil {
			c.evict()
		}
		c.pool.leave(c)
	})
}
