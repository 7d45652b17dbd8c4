package tally

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/host/concurrency"
	"focus/rollout"
)

var onServers = Account{Mean: rollout.Seconds{Server: 8}}

func TestTheAdviceAboutTheCache(t *testing.T) {
	for _, c := range []struct {
		name       string
		moment     Moment
		seconds    rollout.Seconds
		recomputed float64
		want       string
	}{
		{"conversations push each other out", Moment{Queued: true}, rollout.Seconds{Server: 8}, 0.9, "or lower `run.concurrency`"},
		{"the same without a queue", Moment{Full: true}, rollout.Seconds{Server: 8}, 0.9, "or lower `run.concurrency`"},
		{"they wait for the cache", Moment{CacheFull: true, Held: true}, rollout.Seconds{Server: 8}, 0.05, "`--enable-hierarchical-cache`), or add `policy.urls`"},
		{"offload comes first", Moment{}, rollout.Seconds{Server: 8}, 0.9, "`--enable-hierarchical-cache`), switch on"},
		{"slow tools cost hits, not time", Moment{}, rollout.Seconds{Server: 1, Environment: 8}, 0.9, "raise `python.workers`"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var spent Spent
			spent.Add(c.moment, time.Second)
			parts := Parts{Servers: Change("add", "policy.urls", ""), Environment: Change("raise", "python.workers", ""), Remote: true, Recomputed: c.recomputed}
			assert.Contains(t, spent.Bound(parts, Account{Mean: c.seconds}).Advice, c.want)
		})
	}
}

func TestASplitIsAdvisedOnlyIfItWasNeededForLong(t *testing.T) {
	for needed, key := range map[time.Duration]string{30: "python.workers", 40: "env.split_groups"} {
		var spent Spent
		spent.Add(Moment{NeedsSplit: true}, needed*time.Second)
		spent.Add(Moment{}, (100-needed)*time.Second)
		got := spent.Bound(Parts{Environment: Change("raise", "python.workers", "")}, Account{Mean: rollout.Seconds{Environment: 8}})
		assert.Equal(t, key, got.Key, "%d s of 100", needed)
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
		spent.Add(Moment{Paused: true, CacheFull: true, Queued: true, Full: true}, c.paused*time.Second)
		spent.Add(Moment{CacheFull: true}, c.cacheFull*time.Second)
		spent.Add(Moment{}, c.free*time.Second)
		assert.Equal(t, c.reason, spent.Bound(Parts{Remote: true, Recomputed: c.recomputed}, onServers).Reason, name)
	}
}

func TestASizeOfTheCacheThatTheJobSetsIsNamed(t *testing.T) {
	for _, recomputed := range []float64{0, 0.9} {
		var spent Spent
		spent.Add(Moment{CacheFull: recomputed == 0}, time.Second)
		assert.Equal(t, "policy.cache_tokens", spent.Bound(Parts{Remote: true, SetsCache: true, Recomputed: recomputed}, onServers).Key)
	}
}

func TestWhatHeldTheConcurrencyDown(t *testing.T) {
	for name, c := range map[string]struct {
		moment   Moment
		seconds  rollout.Seconds
		fixed    Fixed
		by, says string
	}{
		"the key":                  {Moment{Full: true}, rollout.Seconds{Server: 8}, FixedByKey, "run.concurrency", "no more rollouts could start"},
		"a service":                {Moment{Full: true}, rollout.Seconds{Server: 1, Environment: 8}, FixedByService, "run.concurrency", "sessions of your service"},
		"a service with few tasks": {Moment{}, rollout.Seconds{Server: 1, Environment: 8}, FixedByService, "environment", "waited for it"},
		"a service, slow rewards":  {Moment{Full: true}, rollout.Seconds{Environment: 1, Reward: 8}, FixedByService, "rewards", "waited for them"},
		"a service, full servers":  {Moment{Full: true, Queued: true}, rollout.Seconds{Server: 8}, FixedByService, "servers", "full"},
		"a time limit":             {Moment{Full: true}, rollout.Seconds{Server: 8}, FixedByTimeout, "run.concurrency", "agent.generate_timeout"},
		"memory":                   {Moment{Full: true, Short: concurrency.Memory}, rollout.Seconds{Environment: 8}, "", "machine", "free memory"},
		"processes":                {Moment{Full: true, Short: concurrency.Processes}, rollout.Seconds{Server: 8}, "", "machine", "free processes"},
		"open files":               {Moment{Full: true, Short: concurrency.OpenFiles}, rollout.Seconds{Server: 8}, "", "machine", "free open files"},
		"memory for all tasks":     {Moment{Short: concurrency.Memory}, rollout.Seconds{Server: 8}, "", "servers", "waited for replies"},
		"memory, and a full cache": {Moment{Full: true, Short: concurrency.Memory, CacheFull: true}, rollout.Seconds{Server: 8}, "", "servers", "KV cache"},
	} {
		var spent Spent
		spent.Add(c.moment, time.Second)
		got := spent.Bound(Parts{Remote: true, Fixed: c.fixed}, Account{Mean: c.seconds})
		assert.Equal(t, c.by, got.By, name)
		assert.Contains(t, got.Reason, c.says, name)
	}
}

func TestOneLongRolloutDecidesTheBound(t *testing.T) {
	a := Account{Mean: rollout.Seconds{Server: 1, Reward: 0.2}, Slowest: rollout.Seconds{Server: 1, Reward: 18}}
	for lasted, want := range map[time.Duration]string{20 * time.Second: "rewards", time.Hour: "servers"} {
		var spent Spent
		spent.Add(Moment{}, lasted)
		assert.Equal(t, want, spent.Bound(Parts{}, a).By, lasted)
	}
}

func TestAnAccountSinceAResume(t *testing.T) {
	var c Counters
	c.Timed("a", rollout.Seconds{Reward: 9})
	c.Timed("b", rollout.Seconds{Reward: 3})
	earlier := c.tally().Seconds
	c.Timed("c", rollout.Seconds{Server: 2})
	c.Timed("d", rollout.Seconds{Server: 4})
	all := c.tally().Seconds
	assert.InDelta(t, 1.5, all.Mean.Server, 1e-9)
	assert.InDelta(t, 3, all.Mean.Reward, 1e-9)
	assert.Equal(t, rollout.RolloutID("a"), all.SlowestID)

	since := all.Since(earlier)
	assert.Equal(t, 2, since.Rollouts)
	assert.InDelta(t, 3, since.Mean.Server, 1e-9)
	assert.InDelta(t, 0, since.Mean.Reward, 1e-9)
	assert.Zero(t, since.Slowest, "the slowest rollout is an earlier one")
}

func TestAWaitForTheWriterNamesTheDiskOnlyIfThatWasBusy(t *testing.T) {
	for name, c := range map[string]struct {
		unwritten time.Duration
		disk      Disk
		by        string
	}{
		"a slow disk, and a full cache after each wait": {40, Disk{Busy: 45, Total: 100}, "disk"},
		"the moments are of ten workers":                {40, Disk{Busy: 4.5, Total: 10}, "disk"},
		"the job has also waited for its trainer":       {40, Disk{Busy: 45, Total: 1000}, "disk"},
		"a writer that compresses slowly":               {60, Disk{Busy: 5, Total: 100}, "focus"},
		"a busy disk that holds up little":              {10, Disk{Busy: 60, Total: 100}, "servers"},
	} {
		var spent Spent
		spent.Add(Moment{Unwritten: true}, c.unwritten*time.Second)
		spent.Add(Moment{CacheFull: true}, (100-c.unwritten)*time.Second)
		assert.Equal(t, c.by, spent.Bound(Parts{Disk: c.disk}, onServers).By, name)
	}
	assert.Equal(t, "disk", HandOverBound(8, 10, Disk{Busy: 7, Total: 60}).By)
	assert.Equal(t, "focus", HandOverBound(8, 10, Disk{Busy: 1, Total: 60}).By)
}
