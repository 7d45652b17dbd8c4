package pool

import (
	"container/heap"
	"math"
)

// rank says which conversation is admitted first, or which resident is evicted last.
type rank struct {
	// priority is set by rerank. The higher one wins.
	priority float64
	// beginOrder is the value of the pool's counter when the conversation began. Of equal priorities, the earlier
	// conversation wins.
	beginOrder uint64
}

func (a *rank) above(b *rank) bool {
	return a.priority > b.priority || a.priority == b.priority && a.beginOrder < b.beginOrder
}

const (
	// These bonuses raise the priority of a task's first conversation and of an evicted one. Their unit is the usual
	// length of a conversation.
	scoutBonus, evictedBonus = 0.5, 0.5
	// reranksPerChange is the mean number of waiting conversations whose rank is renewed after a reply or an end.
	reranksPerChange = 8
)

// rerank computes the priority of c. If c is waiting, the caller must restore the order of that heap.
func (c *Conversation[S]) rerank() {
	if c.home != nil {
		// A resident's priority is its size, because the largest costs the most to compute again.
		c.priority = float64(c.size())
		c.home.residents.fix(c)
		return
	}
	if c.urgent {
		c.priority = math.MaxFloat64
		return
	}
	// The conversation with the most work left goes first, so that it does not run alone at the end of the job.
	// Its age counts too, so a short one does not starve, and a trainer gets the groups about in their order.
	left := max(c.expectedLength()-c.length, outlive*c.length)
	c.priority = left - c.began
	usual := c.pool.lengths.usual()
	if c.scout && c.task.ended == 0 && c.task.lastEpoch == 0 {
		// Nothing is known of the task. One of its conversations goes ahead, and so shows the length of the others.
		c.priority += scoutBonus * usual
	}
	if c.length > 0 {
		// The conversation was evicted, and the server may still have a part of its prefix.
		c.priority += evictedBonus * usual
	}
}

// rerankWaiting renews the ranks of the waiting conversations, after the predicted lengths have changed. It skips more
// calls the more conversations wait, so the work for a request does not grow with their number.
func (p *Pool[S]) rerankWaiting() {
	p.changesSinceRerank++
	if reranksPerChange*p.changesSinceRerank < p.waiting.Len() {
		return
	}
	p.changesSinceRerank = 0
	for _, c := range p.waiting.all {
		c.rerank()
	}
	heap.Init(&p.waiting)
}

// rankHeap is a heap with the highest or the lowest rank on top. A conversation is in at most one.
type rankHeap[S any] struct {
	all         []*Conversation[S]
	lowestOnTop bool
}

func (h *rankHeap[S]) top() *Conversation[S]     { return h.all[0] }
func (h *rankHeap[S]) add(c *Conversation[S])    { heap.Push(h, c) }
func (h *rankHeap[S]) remove(c *Conversation[S]) { heap.Remove(h, c.heapIndex) }
func (h *rankHeap[S]) fix(c *Conversation[S])    { heap.Fix(h, c.heapIndex) }

// The remaining methods of rankHeap implement [heap.Interface].

func (h *rankHeap[S]) Len() int           { return len(h.all) }
func (h *rankHeap[S]) Less(i, j int) bool { return h.all[i].above(&h.all[j].rank) != h.lowestOnTop }

func (h *rankHeap[S]) Swap(i, j int) {
	h.all[i], h.all[j] = h.all[j], h.all[i]
	h.all[i].heapIndex = i
	h.all[j].heapIndex = j
}

func (h *rankHeap[S]) Push(x any) {
	c := x.(*Conversation[S])
	c.heapIndex = len(h.all)
	h.all = append(h.all, c)
}

func (h *rankHeap[S]) Pop() any {
	last := len(h.all) - 1
	h.all[last] = nil
	h.all = h.all[:last]
	return nil // Pop need not return the conversation, which the caller of remove has
}
