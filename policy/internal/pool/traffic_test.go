package pool

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// traffic makes seeded calls of a pool with full caches: groups, branches, folds, retries, slow tools and outages.
type traffic struct {
	pool    *Pool[int]
	members []*Member[int]
	now     time.Time
	random  *rand.Rand
	// turnTokens is the most ids that a turn adds.
	turnTokens int
	ids        []rollout.TokenID
	// all has the conversations that have not ended.
	all, running, idle []*player
	// digest is a hash of the conversation and the member of each grant, in their order.
	digest uint64
}

// trafficCases have short turns, and turns so long that the members forget their old prefixes several times.
var trafficCases = []struct {
	seed                uint64
	servers, turnTokens int
	// digest comes from a pool that searches all members in each change, and remembers no result.
	digest uint64
}{
	{1, 2, 300, 0x6812512fe368abc4},
	{2, 5, 300, 0x9470615cd5b5ede8},
	{3, 12, 1000, 0x4f25d1dd9d98ab07},
	{4, 3, 20_000, 0x33f327a0a4a37a78},
}

const trafficCalls = 12_000

func TestPlacementsAreThoseOfThePlainSearch(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("other processors round a product and a sum in one step, which changes ranks")
	}
	for _, c := range trafficCases {
		r := newTraffic(c.seed, c.servers, c.turnTokens)
		for range trafficCalls {
			r.call()
		}
		assert.Equal(t, c.digest, r.digest, "seed %d", c.seed)
	}
}

func newTraffic(seed uint64, servers, turnTokens int) *traffic {
	r := &traffic{random: rand.New(rand.NewPCG(seed, 0)), turnTokens: turnTokens, ids: make([]rollout.TokenID, turnTokens)}
	r.pool = New[int](1<<20, func() time.Time { return r.now })
	for i := range servers {
		r.members = append(r.members, r.pool.Member(i))
		r.members[i].Up(6, 12*turnTokens)
	}
	return r
}

func (r *traffic) call() {
	r.now = r.now.Add(time.Duration(r.random.IntN(100)) * time.Millisecond)
	switch n := r.random.IntN(2000); {
	case n == 0:
		m := r.members[r.random.IntN(len(r.members))]
		m.Down()
		m.Up(6, 12*r.turnTokens)
	case n < 4:
		r.now = r.now.Add(time.Minute)
		r.pool.Tick()
	case n < 300 && len(r.all) < 12*len(r.members):
		r.begin()
	case n < 1100 && len(r.running) > 0:
		r.release(r.takeFrom(&r.running))
	case len(r.idle) > 0:
		r.goOn(r.takeFrom(&r.idle))
	}
}

func (r *traffic) takeFrom(list *[]*player) *player {
	at := r.random.IntN(len(*list))
	p := (*list)[at]
	*list = slices.Delete(*list, at, at+1)
	return p
}

// begin starts a branch of a conversation, or a conversation with a common system prompt. Some have no task.
func (r *traffic) begin() {
	task := strconv.Itoa(r.random.IntN(400))
	prompt := rollout.NewTokens(make([]rollout.TokenID, r.random.IntN(3)*block)...)
	switch n := r.random.IntN(8); {
	case n == 0:
		task = ""
	case n < 5 && len(r.all) > 0:
		other := r.all[r.random.IntN(len(r.all))]
		task = other.task.name
		prompt = other.ids
	}
	p := &player{Conversation: r.pool.Begin(task), ids: prompt}
	r.all = append(r.all, p)
	r.grow(p)
	r.submit(p, nil)
}

func (r *traffic) grow(p *player) {
	r.ids[0] = r.random.Int32()
	p.ids = p.ids.Append(r.ids[:1+r.random.IntN(r.turnTokens)]...)
}

func (r *traffic) submit(p *player, avoid *Member[int]) {
	number := slices.Index(r.all, p)
	p.Submit(Request[int]{Prompt: p.ids, Max: 100, Avoid: avoid}, func(m *Member[int]) {
		r.digest = (r.digest ^ uint64(number<<8+m.Server)) * fnvPrime
		r.running = append(r.running, p)
	})
}

func (r *traffic) release(p *player) {
	if r.random.IntN(20) == 0 {
		failed := p.serving
		p.Release(Reply{})
		r.submit(p, failed)
		return
	}
	p.Release(Reply{Tokens: 1 + r.random.IntN(100), Cached: -1})
	r.idle = append(r.idle, p)
}

// goOn ends an idle conversation, or sends its next request, which can follow a fold.
func (r *traffic) goOn(p *player) {
	switch r.random.IntN(8) {
	case 0, 1:
		p.End()
		r.all = slices.DeleteFunc(r.all, func(o *player) bool { return o == p })
		return
	case 2:
		p.ids = rollout.Tokens{}
	}
	r.grow(p)
	r.submit(p, nil)
}
