package gpu

import (
	"sync"
	"time"
)

// Batch adds up the requests of several engines of one model. It is safe for concurrent use. Its
// memory grows with the distinct ids that it has seen.
type Batch struct {
	Model   Model
	Engines int

	mu          sync.Mutex
	first, last time.Time
	seen        map[uint64]*span
	// ends has the ends of the replies, by the hash of their last full block.
	ends map[uint64][]end
	// needed counts the prompt ids that must be computed, reads the ids before each sampled one, and
	// blockSteps the steps for which each block must be in a cache.
	sampled, needed, reads, blockSteps int
	longest                            float64
}

// span has the steps of a chain between which a block is in use.
type span struct{ from, to int }

// end is the end of a reply. steps and seconds are what the chain of replies that leads to it takes.
type end struct {
	hash          uint64
	length, steps int
	seconds       float64
}

// Add counts a request that is done, in the order of their ends.
func (b *Batch) Add(r *Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.seen == nil {
		b.seen = map[uint64]*span{}
		b.ends = map[uint64][]end{}
		b.first = r.arrived
	}
	b.last = time.Now()
	if r.arrived.Before(b.first) {
		b.first = r.arrived
	}
	known := 0
	for known < r.prompt/Block && b.seen[r.hashes[known]] != nil {
		known++
	}
	before := b.continued(r, known)
	n := len(r.ids) - r.prompt
	reads := n*r.prompt + n*(n-1)/2
	b.sampled += n
	b.reads += reads
	b.needed += max(0, r.prompt-1-max(known*Block, before.length))

	hash, rest := r.split(len(r.ids))
	m := b.Model
	own := end{
		hash:    extend(hash, rest),
		length:  len(r.ids),
		steps:   before.steps + n,
		seconds: before.seconds + float64(n)*(m.Step+m.Sample) + float64(reads)*m.Read,
	}
	b.ends[hash] = append(b.ends[hash], own)
	b.longest = max(b.longest, own.seconds)
	for i, hash := range r.hashes {
		s := b.seen[hash]
		if s == nil {
			from := before.steps + max(0, (i+1)*Block-r.prompt)
			s = &span{from, from}
			b.seen[hash] = s
		}
		b.blockSteps += max(0, own.steps-s.to)
		s.to = max(s.to, own.steps)
	}
}

// continued returns the last reply that ends within the prompt of r. known is the number of
// its first blocks that earlier requests had.
func (b *Batch) continued(r *Request, known int) (last end) {
	for ; known >= 0 && last.length == 0; known-- {
		hash, _ := r.split(known * Block)
		for _, e := range b.ends[hash] {
			if e.length <= r.prompt && e.length > last.length && e.hash == extend(r.split(e.length)) {
				last = e
			}
		}
	}
	return last
}

// split returns the hash of the full blocks among the first n ids, and the ids after them.
func (r *Request) split(n int) (hash uint64, rest []int32) {
	if n >= Block {
		hash = r.hashes[n/Block-1]
	}
	return hash, r.ids[n-n%Block : n]
}

// Result is in simulated seconds and in ids.
type Result struct {
	// Seconds is the time from the first arrival to the last end.
	Seconds float64 `json:"seconds"`
	Bound   float64 `json:"bound_s"`
	Sampled int     `json:"sampled_ids"`
	// Needed counts the prompt ids that any client must have computed.
	Needed int `json:"needed_ids"`
}

// Result returns the time of the requests so far, and its bound.
func (b *Batch) Result() Result {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.Model
	steps := max(float64(b.blockSteps*Block)/float64(m.Cache), float64(b.sampled)/float64(m.Slots))
	work := steps*m.Step + float64(b.sampled)*m.Sample + float64(b.needed)*m.Prompt + float64(b.reads)*m.Read
	return Result{b.last.Sub(b.first).Seconds() * m.Speed, max(b.longest, work/float64(b.Engines)), b.sampled, b.needed}
}
