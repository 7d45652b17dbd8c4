package tally

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestTheAdviceAboutTheCache(t *testing.T) {
	for _, c := range []struct {
		name       string
		moment     Moment
		recomputed float64
		want       string
	}{
		{"conversations push each other out", Moment{Servers: 8, Queued: true}, 0.9, "or lower `run.concurrency`"},
		{"the same without a queue", Moment{Servers: 8, Full: true}, 0.9, "or lower `run.concurrency`"},
		{"they wait for the cache", Moment{Servers: 8, CacheFull: true, Held: true}, 0.05, "`--enable-hierarchical-cache`), or add `policy.urls`"},
		{"offload comes first", Moment{Servers: 8}, 0.9, "`--enable-hierarchical-cache`), switch on"},
		{"slow tools cost hits, not time", Moment{Servers: 1, Environment: 8}, 0.9, "raise `python.workers`"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var spent Spent
			spent.Add(c.moment, time.Second)
			parts := Parts{Servers: Change("add", "policy.urls", ""), Environment: Change("raise", "python.workers", ""), Remote: true, Recomputed: c.recomputed}
			assert.Contains(t, spent.Bound(parts).Advice, c.want)
		})
	}
}

func TestAPauseIsNoLackOfCache(t *testing.T) {
	for name, c := range map[string]struct {
		paused, cacheFull, free time.Duration
		recomputed              float64
		reason                  string
	}{
		"a long pause":              {75, 10, 15, 0, "they were paused"},
		"it has emptied the cache":  {75, 0, 25, 0.9, "they were paused"},
		"a short pause":             {25, 15, 60, 0, "rollouts waited for replies"},
		"a cache that is too small": {25, 75, 0, 0, "conversations waited for room in the KV cache"},
	} {
		var spent Spent
		spent.Add(Moment{Servers: 8, Paused: true, CacheFull: true, Queued: true, Full: true}, c.paused*time.Second)
		spent.Add(Moment{Servers: 8, CacheFull: true}, c.cacheFull*time.Second)
		spent.Add(Moment{Servers: 8}, c.free*time.Second)
		assert.Equal(t, c.reason, spent.Bound(Parts{Remote: true, Recomputed: c.recomputed}).Reason, name)
	}
}

func TestASizeOfTheCacheThatTheJobSetsIsNamed(t *testing.T) {
	for _, recomputed := range []float64{0, 0.9} {
		var spent Spent
		spent.Add(Moment{Servers: 8, CacheFull: recomputed == 0}, time.Second)
		assert.Equal(t, "policy.cache_tokens", spent.Bound(Parts{Remote: true, SetsCache: true, Recomputed: recomputed}).Key)
	}
}

func TestWhatHeldTheConcurrencyDown(t *testing.T) {
	for name, c := range map[string]struct {
		moment   Moment
		fixed    Fixed
		by, says string
	}{
		"the key":                  {Moment{Servers: 8, Full: true}, FixedByKey, "run.concurrency", "no more rollouts could start"},
		"a service":                {Moment{Servers: 1, Environment: 8, Full: true}, FixedByService, "run.concurrency", "sessions of your service"},
		"a service with few tasks": {Moment{Servers: 1, Environment: 8}, FixedByService, "environment", "waited for it"},
		"a service, slow rewards":  {Moment{Environment: 1, Rewards: 8, Full: true}, FixedByService, "rewards", "waited for them"},
		"a service, full servers":  {Moment{Servers: 8, Full: true, Queued: true}, FixedByService, "servers", "full"},
		"a time limit":             {Moment{Servers: 8, Full: true}, FixedByTimeout, "run.concurrency", "agent.generate_timeout"},
		"memory":                   {Moment{Environment: 8, Full: true, Short: Memory}, "", "machine", "free memory"},
		"processes":                {Moment{Servers: 8, Full: true, Short: Processes}, "", "machine", "free processes"},
		"open files":               {Moment{Servers: 8, Full: true, Short: OpenFiles}, "", "machine", "free open files"},
		"memory for all tasks":     {Moment{Servers: 8, Short: Memory}, "", "servers", "waited for replies"},
		"memory, and a full cache": {Moment{Servers: 8, Full: true, Short: Memory, CacheFull: true}, "", "servers", "KV cache"},
	} {
		var spent Spent
		spent.Add(c.moment, time.Second)
		got := spent.Bound(Parts{Remote: true, Fixed: c.fixed})
		assert.Equal(t, c.by, got.By, name)
		assert.Contains(t, got.Reason, c.says, name)
	}
}
