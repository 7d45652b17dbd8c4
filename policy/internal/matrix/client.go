package main

import (
	"slices"
	"strconv"
	"time"

	"focus/internal/host/concurrency"
	"focus/policy/internal/pool"
	"focus/rollout"
)

// client is what sends requests to the simulated servers: focus, or the plain loop.
type client interface {
	// limit returns how many rollouts may run at once now.
	limit() int
	begin(t *task) conversation
	// updated tells the client that the servers have new weights.
	updated()
}

// conversation sends the requests of one rollout.
type conversation interface {
	// sample asks for a reply that has n more tokens, and returns how many it got. A reply that repeats itself goes on
	// for up to beyond further tokens, until its request ends.
	sample(p *process, prompt text, id rollout.TokenID, n, beyond int) int
	score(p *process, row text)
	end()
}

// loop is the plain client with which focus is compared. It runs a fixed number of rollouts at once, and keeps each on
// the server or rank that had the fewest rollouts at its start.
type loop struct {
	atOnce  int
	servers []*server
	live    []int
}

func newLoop(w *world, atOnce int) client {
	servers := serversOf(w.engines, w.scatter)
	return &loop{atOnce: atOnce, servers: servers, live: make([]int, len(servers))}
}

func (l *loop) limit() int { return l.atOnce }

func (l *loop) updated() {}

func (l *loop) begin(*task) conversation {
	i := slices.Index(l.live, slices.Min(l.live))
	l.live[i]++
	return loopConversation{l.servers[i], &l.live[i]}
}

type loopConversation struct {
	*server
	live *int
}

func (c loopConversation) end() { *c.live-- }

func (c loopConversation) sample(p *process, prompt text, id rollout.TokenID, n, _ int) int {
	r := prompt.request(id, n)
	c.send(p, r)
	_, sampled := r.Result()
	return sampled
}

func (c loopConversation) score(p *process, row text) {
	r := row.request(0, 1)
	r.Scores = true
	c.send(p, r)
}

// focus drives the real pool as package server does, with the real default of the concurrency.
type focus struct {
	*world
	pool    *pool.Pool[*server]
	members []*pool.Member[*server]
	// loads has the last load report of each server.
	loads []pool.Load
	// inParts says that a long reply is sampled in several requests.
	inParts bool
	rule    concurrency.Rule
	// atOnce is the current limit on rollouts, and asking counts the rollouts that wait for a reply.
	atOnce, asking int
}

func newFocus(w *world) client {
	f := &focus{world: w, pool: pool.New[*server](1<<20, w.clock.now)}
	told := int(w.told * float64(w.model.Cache))
	// focus knows no cache size here: a router reports none, and package dialect ignores the size of a server that has
	// a flag for offloading.
	if w.scatter > 1 || w.hasOffloadFlag() {
		told = 0
	}
	f.inParts = told > 0
	slots := 32
	if f.inParts {
		slots = 256
	}
	for _, s := range serversOf(w.engines, w.scatter) {
		m := f.pool.Member(s)
		m.Up(slots, told)
		f.members = append(f.members, m)
	}
	f.loads = make([]pool.Load, len(f.members))
	f.rule = concurrency.Rule{Least: concurrency.Default, Environment: !w.shape.oneTurn, GroupSize: group}
	w.clock.every(250*time.Millisecond, f.pool.Tick)
	w.clock.every(2*time.Second, f.report)
	w.clock.every(time.Second, f.adjust)
	return f
}

// hasOffloadFlag reports whether the servers were started with --kv-offloading-size or --enable-hierarchical-cache.
func (c cell) hasOffloadFlag() bool { return c.offload > 0 && !c.hidden && !c.connector }

func (f *focus) report() {
	for i, m := range f.members {
		l := m.Server.load()
		l.Offloads = f.hasOffloadFlag() || f.offload > 0 && !f.hidden && l.Queried > 0
		if f.hits != "counters" {
			l.Queried = 0
			l.Hits = 0
		}
		m.Report(l)
		f.loads[i] = l
	}
}

func (f *focus) adjust() {
	state := concurrency.State{InFlight: f.playing, Asking: f.asking, Groups: f.awaited, Room: concurrency.Most}
	for i, m := range f.members {
		s := concurrency.Server{Up: true, Waiting: f.loads[i].Waiting, KVCache: f.loads[i].Cache}
		s.Open, s.Limit = m.Open()
		s.CacheSize, s.CacheFull = m.Cache()
		state.Servers = append(state.Servers, s)
	}
	f.atOnce = f.rule.Next(state)
}

func (f *focus) limit() int { return f.atOnce }

func (f *focus) updated() { f.pool.Flushed() }

func (f *focus) begin(t *task) conversation {
	row := strconv.Itoa(t.row)
	return focusConversation{f, f.pool.BeginRow(row+"/"+strconv.Itoa(t.epoch), row)}
}

type focusConversation struct {
	*focus
	*pool.Conversation[*server]
}

func (c focusConversation) end() { c.End() }

func (c focusConversation) acquire(p *process, prompt text, most int) (s *server) {
	c.Submit(pool.Request[*server]{Prompt: prompt.ids, Max: most}, func(m *pool.Member[*server]) {
		s = m.Server
		p.wake()
	})
	p.wait()
	return s
}

func (c focusConversation) sample(p *process, prompt text, id rollout.TokenID, n, beyond int) int {
	most := c.shape.maxReply
	if c.openEnded {
		most = pool.OpenEndedPart
	}
	if c.inParts {
		most = min(most, pool.Part(prompt.ids.Len()))
	} else if c.repeated > 0 {
		most = min(most, max(c.repeated, pool.Part(prompt.ids.Len())))
	}
	c.asking++
	s := c.acquire(p, prompt, most)
	version := rollout.PolicyVersion(strconv.Itoa(c.updates))
	r := prompt.request(id, min(n+beyond, most))
	s.send(p, r)
	c.asking--
	cached, sampled := r.Result()
	if c.hits != "replies" {
		cached = -1
	}
	c.Release(pool.Reply{Tokens: sampled, Cached: cached, Version: version})
	return sampled
}

func (c focusConversation) score(p *process, row text) {
	r := row.request(0, 1)
	r.Scores = true
	c.acquire(p, row, 0).send(p, r)
	c.Release(pool.Reply{})
}
