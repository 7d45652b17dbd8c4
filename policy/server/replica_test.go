package server

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

func TestEjectionAndReturn(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		p := c.policy("a b", func(c *Config) { c.Retries = 0 })
		require.Contains(t, strings.Join(p.Abilities().Warnings, ""), "server http://b: no server answers")
		require.Equal(t, "a:fake", play(t.Context(), t, p, 8))
		c.start("b", steady())
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:fake b:fake", play(t.Context(), t, p, 8))
		time.AfterFunc(time.Second/2, func() { c.kill("a") })
		require.Equal(t, "b:fake", play(t.Context(), t, p, 8))
		time.Sleep(20 * time.Second)
		require.Equal(t, "down", p.Servers()[0].State)
		require.EqualValues(t, 1, p.Servers()[0].Ejections)
		c.start("a", steady())
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:fake b:fake", play(t.Context(), t, p, 8))
	})
}

func TestAReplicaThatOnlyFailsIsEjected(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		c.start("b", fake.Config{Rules: []fake.Rule{{Fault: fake.NullLogprob, From: 12}}})
		p := c.policy("a b")
		play(t.Context(), t, p, 40) // uses up its good replies
		play(t.Context(), t, p, 40)
		time.Sleep(20 * time.Second)
		require.Contains(t, p.Servers()[1].Reason, "is unknown")
		before := p.Servers()[1].Requests
		require.Equal(t, "a:fake", play(t.Context(), t, p, 8))
		require.Equal(t, before, p.Servers()[1].Requests)
	})
}

func TestAGoneServerIsWaitedFor(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		p := c.policy("a", func(c *Config) { c.Retries = 0 })
		outageWait := &blame.OutageWait{Limit: 15 * time.Minute}
		ctx := blame.WithOutageWait(t.Context(), outageWait)
		time.AfterFunc(time.Second/2, func() { c.kill("a") })
		time.AfterFunc(5*time.Minute, func() { c.start("a", steady()) })
		require.Equal(t, "a:fake", play(ctx, t, p, 8))

		c.kill("a")
		started := time.Now()
		_, err := p.Generate(ctx, prompt(1), sampling(4))
		require.ErrorIs(t, err, blame.ErrStillGone)
		require.Equal(t, blame.Gone, blame.Of(err))
		require.InDelta(t, 15, time.Since(started).Minutes(), 1)
	})
}

func TestAPauseIsNoPartOfTheWaitForAGoneServer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		p := c.policy("a", func(c *Config) { c.Retries = 0 })
		ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: 15 * time.Minute})
		c.kill("a")
		time.AfterFunc(5*time.Minute, func() {
			resume, err := p.Abilities().Backend.Pause(t.Context())
			assert.NoError(t, err)
			time.AfterFunc(20*time.Minute, resume)
		})
		started := time.Now()
		_, err := p.Generate(ctx, prompt(1), sampling(4))
		require.ErrorIs(t, err, blame.ErrStillGone)
		require.InDelta(t, 35, time.Since(started).Minutes(), 1)
		require.InDelta(t, 20, p.Abilities().Backend.PausedTime()().Minutes(), 0.1)
	})
}

func TestJoinAndLeave(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		file := filepath.Join(t.TempDir(), "urls")
		list := func(text string) {
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
			time.Sleep(20 * time.Second)
		}
		c.start("a", steady())
		c.start("b", steady())
		list("# the replicas\nhttp://a\n")
		p := c.policy("", func(c *Config) { c.URLsFile = file })
		require.Equal(t, "a:fake", play(t.Context(), t, p, 8))
		list("http://b/v1\n")
		require.Equal(t, "b:fake", play(t.Context(), t, p, 8))
		list("")
		require.Equal(t, "b:fake", play(t.Context(), t, p, 8))
		list("http://a\nhttp://b\nhttp://b")
		require.Equal(t, "a:fake b:fake", play(t.Context(), t, p, 8))
		require.Len(t, p.Servers(), 2)
	})
}

func TestOtherReplicasAreRefused(t *testing.T) {
	for _, tc := range []struct {
		want  string
		other fake.Config
	}{
		{`has the model "other"`, fake.Config{Model: "other"}},
		{"another model or other weights", fake.Config{Seed: 7}},
		{"its tokenizer gives other ids", fake.Config{Encode: func(string) []rollout.TokenID { return []rollout.TokenID{1} }}},
	} {
		t.Run(tc.want, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				c.start("a", steady())
				c.start("b", tc.other)
				_, err := c.open("a b")
				require.ErrorContains(t, err, tc.want)
				p := c.policy("a")
				require.NoError(t, p.SetURLs([]string{"http://a", "http://b"}))
				time.Sleep(20 * time.Second)
				require.Contains(t, p.Servers()[1].Reason, tc.want)
				require.Equal(t, "a:fake", play(t.Context(), t, p, 8))
			})
		})
	}
}

func TestAdmissionFollowsTheLoad(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		small, large := steady(), steady()
		small.Slots, large.Slots = 4, 64
		// No reply ends in the same instant in which the load is read.
		small.Latency.Fixed += 7 * time.Millisecond
		large.Latency = small.Latency
		a, b := c.start("a", small), c.start("b", large)
		p := c.policy("a b")
		open := make(chan [2]int64, 1)
		time.AfterFunc(8600*time.Millisecond, func() { open <- [2]int64{a.Stats().Active, b.Stats().Active} })
		play(t.Context(), t, p, 800)
		got := <-open
		require.InDelta(t, 8, got[0], 4, "all slots are in use, and the queue is short")
		require.InDelta(t, 96, got[1], 32)
	})
}

func TestASlowReplyGetsMoreTime(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", fake.Config{Rules: []fake.Rule{{Fault: fake.Slow, Delay: 5 * time.Second, Match: ofPlay}}})
		p := c.policy("a", func(c *Config) { c.GenerateTimeout = time.Second })
		long := sampling(30_000)
		require.Greater(t, p.prober.sender.timeLimit(&dialect.Request{Max: long.MaxTokens}), 7*time.Second)
		require.Equal(t, "a:fake", play(t.Context(), t, p, 8))
		retried := p.Stats().Retried
		require.Equal(t, "a:fake", play(t.Context(), t, p, 8))
		require.Equal(t, retried, p.Stats().Retried, "later requests get the time at once")

		c.start("b", fake.Config{Rules: []fake.Rule{{Fault: fake.Stall, Match: ofPlay}}})
		_, err := c.policy("b", func(c *Config) { c.GenerateTimeout = time.Second }).Generate(t.Context(), prompt(1, 2), sampling(4))
		require.Equal(t, blame.Outage, blame.Of(err), "%v", err)
	})
}

func TestConnectionsLeaveFilesForTheRun(t *testing.T) {
	var warnings notice.Channel
	cfg := Config{Connections: 5000}
	f := newFleet(cfg, openRequestLimit(cfg.Connections, 1024, &warnings), newServedModel(cfg), new(counters), nil)
	m := f.pool.Member(nil)
	m.Up(5000, 0)
	_, limit := m.Open()
	require.Equal(t, 512, limit)
	require.Contains(t, warnings.Texts()[0], "ulimit -n")
}

func TestPasswordIsSentButNotShown(t *testing.T) {
	s := newServer(t, answerOK)
	p := newPolicy(t, config(strings.Replace(s.URL, "//", "//me:SECRET@", 1)))
	require.NoError(t, p.Probe(t.Context()))
	c, err := p.Generate(t.Context(), prompt(1), sampling(4))
	require.NoError(t, err)
	require.Equal(t, "Basic bWU6U0VDUkVU", s.last().header.Get("Authorization"))
	s.complete = func(w http.ResponseWriter, _ *asked) { http.Error(w, "SECRET bWU6U0VDUkVU", http.StatusUnauthorized) }
	_, err = p.Generate(t.Context(), prompt(1), sampling(4))
	require.Equal(t, blame.Job, blame.Of(err))
	bad := Config{URLs: []string{"me:SECRET@h", "http://me:SECRET/@h", "ftp://me:SECRET@h", "http://h?key=SECRET"}}
	require.NotRegexp(t, "SECRET|bWU6", fmt.Sprint(c, err, p.Probe(t.Context()), p.Servers(), p.Replicas(), p.Abilities().Description, bad.Validate()))
}
