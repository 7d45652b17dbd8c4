package pool

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// knownServer is a server whose true size the test knows. All its conversations have 2,000 tokens, and take
// turns in rounds of one request each.
type knownServer struct {
	told int
	// size is the true one. If the conversations of a round exceed it, all of them miss.
	size int
	// scatters says that three of four requests miss at any size, and that a miss costs no time.
	scatters bool
	// shows is where it shows hits: in "replies", in "counters", or nowhere.
	shows string
	// update is the round in which it gets new weights, which empties its cache.
	update int
}

// play returns how many tokens the conversations of each round had.
func (s knownServer) play(rounds int) (held []int) {
	const length, reply = 2000, 10
	var now time.Time
	var load Load
	p := New[string](1<<20, func() time.Time { return now })
	m := p.Member("x")
	m.Up(1<<20, s.told)
	var open []*Conversation[string]
	ask := func(c *Conversation[string], prompt rollout.Tokens) {
		c.Submit(Request[string]{Prompt: prompt, Max: reply}, func(*Member[string]) { open = append(open, c) })
	}
	for i := range 400 {
		ask(p.Begin(""), repeated(rollout.Tokens{}, i, length))
	}
	version := rollout.PolicyVersion("old")
	for round := range rounds {
		running := open
		open = nil
		held = append(held, length*len(running))
		allMiss := round == 0 || round == s.update || length*len(running) > s.size
		for i, c := range running {
			now = now.Add(time.Second / time.Duration(len(running)))
			if allMiss {
				now = now.Add(length * 35 * time.Microsecond)
			}
			cached := length
			if allMiss || s.scatters && i%4 > 0 {
				cached = min(s.size, 64) // a common system prompt
			}
			load.Queried += length
			load.Hits += float64(cached)
			if s.shows != "replies" {
				cached = -1
			}
			c.Release(Reply{Tokens: reply, Cached: cached, Version: version})
			ask(c, c.prompt)
		}
		if s.shows == "counters" {
			m.Report(load)
		}
		if round == s.update && round > 0 {
			version = "new"
		}
	}
	return held
}

func TestTheSizeFollowsTheServer(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		name string
		knownServer
		least, most int
	}{
		{"the right size", knownServer{told: 200_000, size: 200_000}, 160_000, 200_000},
		{"too large a size", knownServer{told: 400_000, size: 200_000}, 160_000, 200_000},
		{"too small a size", knownServer{told: 50_000, size: 200_000}, 160_000, 200_000},
		{"no size", knownServer{size: 200_000}, 160_000, 200_000},
		{"offload that is not shown", knownServer{told: 200_000, size: unlimited}, 800_000, 800_000},
		{"no prefix cache", knownServer{told: 200_000}, 800_000, 800_000},
		{"a balancer that ignores prefixes", knownServer{size: unlimited, scatters: true}, 500_000, 800_000},
	} {
		for _, c.shows = range []string{"replies", "counters"} {
			t.Run(c.name+", hits in "+c.shows, func(t *testing.T) {
				right := 0
				held := c.play(200)[100:]
				for _, tokens := range held {
					if c.least <= tokens && tokens <= c.most {
						right++
					}
				}
				assert.GreaterOrEqual(t, right, 85, "the other rounds are for probes: %v", slices.Compact(held))
			})
		}
	}
}

func TestTheRateShowsAnOverflowWithoutHits(t *testing.T) {
	best := window{perSecond: 100, used: 300_000, tokens: 100, serving: time.Second}
	for _, c := range []struct {
		name string
		window
		want int
	}{
		{"the server gets slower", window{perSecond: 50, used: 400_000, serving: 2 * time.Second, took: time.Minute}, 255_000},
		{"the tools get slower", window{perSecond: 50, used: 400_000, serving: time.Second, took: time.Minute}, unlimited},
		{"the job ends", window{perSecond: 50, used: 100_000, serving: 2 * time.Second, took: time.Minute}, unlimited},
		{"a short stall", window{perSecond: 50, used: 400_000, serving: 2 * time.Second, took: time.Second}, unlimited},
	} {
		var size capacity
		c.tokens = 100
		size.judge(c.verdict(&best, &size))
		assert.Equal(t, c.want, size.tokens(1), c.name)
	}
}

func TestNewWeightsDoNotShrinkTheSize(t *testing.T) {
	held := knownServer{told: 200_000, size: unlimited, shows: "counters", update: 3}.play(7)
	assert.GreaterOrEqual(t, held[6], held[2], "%v", held)
}

func TestTheGaugeBoundsTheSize(t *testing.T) {
	for _, c := range []struct {
		name       string
		told, used int
		gauge      float64
		want       int
	}{
		{"too large a size", 600_000, 300_000, 0.75, 400_000},
		{"the right size", 400_000, 300_000, 0.75, 400_000},
		{"most residents are idle", 600_000, 200_000, 0.5, 600_000},
		{"other clients fill the cache", 600_000, 10_000, 0.9, 600_000},
		{"no size", 0, 300_000, 0.75, unlimited},
	} {
		size := newCapacity(c.told, 0)
		size.bound(c.used, c.gauge)
		assert.Equal(t, c.want, size.tokens(1), c.name)
	}
}
