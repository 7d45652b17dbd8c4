package gpu

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// text returns n ids that only a text of the same kind begins with.
func text(kind, n int) []int32 { return slices.Repeat([]int32{int32(kind)}, n) }

// ask plays a request to its end, and returns how many ids were cached.
func ask(e *Engine, b *Batch, prompt, reply []int32) int {
	r := e.Submit(prompt, reply)
	<-r.Done
	b.Add(r)
	cached, _ := e.End(r)
	return cached
}

func TestCostsOfOneConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := Model{Cache: 20_000, Slots: 4, Step: 1, Prompt: 0.01, Sample: 0.1, Read: 0.001, Speed: 10}
		e, b := New(m), &Batch{Model: m, Engines: 1}
		assert.Zero(t, ask(e, b, text(1, 9000), text(2, 2)))
		first := 3*1 + 8999*0.01 + 2*0.1 + (9000+9001)*0.001 // the prompt takes two steps
		assert.InDelta(t, first, b.Result().Seconds, 1e-6)

		assert.Equal(t, 8992, ask(e, b, slices.Concat(text(1, 9000), text(2, 2), text(3, 8)), text(4, 1)))
		got := b.Result()
		assert.InDelta(t, first+1+17*0.01+0.1+9010*0.001, got.Seconds, 1e-6)
		assert.Equal(t, []int{3, 8999 + 7}, []int{got.Sampled, got.Needed})
		assert.InDelta(t, 3*8992/20_000.0+9006*0.01+3*0.1+(9000+9001+9010)*0.001, got.Bound, 0.001)
		assert.Equal(t, Load{Queries: 18_010, Hits: 8992, Computed: 8999 + 17}, e.Load())
	})
}

func TestTheEndOfTheOldestSequenceIsEvictedFirst(t *testing.T) {
	m := Model{Cache: 10 * Block, Slots: 1, Speed: 1}
	e, b := New(m), &Batch{Model: m, Engines: 1}
	for kind := range 3 {
		ask(e, b, text(kind, 4*Block), text(9, 1))
	}
	assert.Equal(t, 2*Block, ask(e, b, text(0, 4*Block), text(9, 1)))
	assert.Equal(t, 3*Block, ask(e, b, text(2, 4*Block), text(9, 1)))
	assert.Zero(t, ask(e, b, text(5, 20*Block), text(9, 40)), "a request that is larger than the cache ends too")
}

func TestAnEvictedPrefixComesFromCPUMemory(t *testing.T) {
	s := NewScheduler(Model{Cache: 5 * Block, Offload: 7 * Block, Slots: 1, Prompt: 1, Copy: 0.25})
	play := func(kind int) float64 {
		r := NewRequest(hashes(text(kind, 4*Block+2)), 4*Block+1, 1)
		r.Ended = func() {}
		s.Add(r, time.Time{})
		defer s.EndStep()
		return s.BeginStep(time.Time{})
	}
	play(1)
	play(2)
	assert.InDelta(t, 3*Block*0.25+Block, play(1), 1e-9, "CPU memory has kept three of its four blocks")
	s.Flush()
	assert.InDelta(t, 4*Block, play(1), 1e-9)
}

func TestTheYoungestRequestIsPreempted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New(Model{Cache: 4 * Block, Slots: 8, Step: 1, Speed: 1})
		old, young := e.Submit(text(1, Block), text(3, 3*Block)), e.Submit(text(2, Block), text(3, 3*Block))
		time.Sleep(30*time.Second + time.Millisecond)
		assert.Equal(t, Load{Running: 1, Waiting: 1, Usage: 0.75, Queries: 2 * Block, Preemptions: 1, Computed: 2 * (Block - 1)}, e.Load())
		_, sampled := e.End(old)
		assert.Equal(t, 30, sampled)
		<-young.Done
		assert.Zero(t, e.Load().Usage)
	})
}

func TestPartsOfAReplyHaveTheBoundOfTheWhole(t *testing.T) {
	bound := func(part int) (seconds float64) {
		synctest.Test(t, func(*testing.T) {
			e, b := New(H100(1)), &Batch{Model: H100(1), Engines: 2}
			for done := 0; done < 300; done += part {
				ask(e, b, slices.Concat(text(1, 50), text(2, done)), text(2, part))
			}
			seconds = b.Result().Bound
		})
		return seconds
	}
	assert.InDelta(t, 300*(6e-3+35e-6+199.5*55e-9), bound(300), 1e-9)
	assert.InDelta(t, bound(300), bound(5), 1e-9)
}

func TestNoTreesBeatTheBound(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			m := H100(1)
			m.Cache, m.Slots = 1200+random.IntN(2000), 1+random.IntN(16)
			e, b := New(m), &Batch{Model: m, Engines: 1}
			var all sync.WaitGroup
			var grow func(ids []int32, node uint64)
			grow = func(ids []int32, node uint64) {
				own := rand.New(rand.NewPCG(seed, node))
				reply := text(int(node), 1+own.IntN(60))
				ask(e, b, ids, reply)
				for child := range uint64(2) {
					if next := slices.Concat(ids, reply, text(0, own.IntN(30))); node < 16 {
						all.Go(func() { grow(next, 2*node+child) })
					}
				}
			}
			grow(text(0, 1+random.IntN(700)), 1)
			all.Wait()
			got := b.Result()
			assert.LessOrEqual(t, got.Bound, got.Seconds+1e-6, "seed %d", seed)
			assert.LessOrEqual(t, got.Needed, e.Load().Computed, "seed %d", seed)
			assert.Equal(t, e.scheduler.cache.size, e.scheduler.cache.freeBlocks(), "seed %d", seed)
		})
	}
}

// Two drafts that are each accepted half of the time give 1 + 1/2 + 1/4 ids in a step.
func TestDraftsSaveStepsAndCostTime(t *testing.T) {
	s := NewScheduler(Model{Cache: 1024, Slots: 1, Block: 256, Step: 10, Sample: 2, Drafts: 2, Accept: 0.5, DraftCost: 0.5})
	r := NewRequest(nil, 1, 70)
	ended := false
	r.Ended = func() { ended = true }
	s.Add(r, time.Time{})
	cost := 0.0
	for !ended {
		cost += s.BeginStep(time.Time{})
		s.EndStep()
	}
	assert.InDelta(t, 40*(1.5*(10+2)+2*2), cost, 1e-9)
}

func TestAFlushEndsTheRequestsAndEmptiesTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New(Model{Cache: 1024, Slots: 1, Step: 1, Speed: 1})
		prompt := make([]int32, 4*Block+1)
		first := e.Submit(prompt, make([]int32, 10))
		time.Sleep(3500 * time.Millisecond)
		e.Flush()
		<-first.Done
		_, sampled := e.End(first)
		require.Equal(t, 3, sampled)
		for _, want := range []int{0, 4 * Block} {
			r := e.Submit(prompt, make([]int32, 1))
			<-r.Done
			cached, _ := e.End(r)
			require.Equal(t, want, cached)
		}
		require.Zero(t, e.Load().Usage)
	})
}
