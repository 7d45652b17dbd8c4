package server

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/internal/host/pausetime"
	"focus/policy"
	"focus/rollout"
)

// The trainer moves the weights itself. Its server has no label, keeps one, or changes it, also back.
func TestAPauseInterruptsRepliesAndTheTrainerNamesTheWeights(t *testing.T) {
	for _, labels := range [][]string{nil, {"default", "default"}, {"1", "1"}, {"default", "17"}, {"17", "16"}, {"2", "1"}} {
		inCluster(t, func(t *testing.T, c *cluster) {
			slow := fake.Config{Script: fake.Chain(1 << 30), Latency: fake.Latency{PerToken: 100 * time.Millisecond}, Slots: 1, Interruptible: true}
			a := c.start("a", slow, labels[:len(labels)/2]...)
			p := c.policy("a", func(c *Config) { c.Retries = 0 })
			p.SetVersion("0")
			var got [2][]rollout.VersionSpan
			var replies sync.WaitGroup
			for i := range got {
				replies.Go(func() {
					reply, err := p.Generate(t.Context(), prompt(1, 2), sampling(8))
					assert.NoError(t, err)
					got[i] = reply.Versions
				})
				time.Sleep(110 * time.Millisecond)
			}
			resume, err := p.Abilities().Backend.Pause(t.Context())
			require.NoError(t, err)
			before := a.Stats().Requests
			if labels != nil {
				a.SetWeights(labels[1])
			}
			time.Sleep(time.Minute)
			require.Equal(t, before, a.Stats().Requests)
			p.SetVersion("1")
			resume()
			replies.Wait()
			want := [2][]rollout.VersionSpan{{{Version: "0", End: 2}, {Version: "1", Start: 2, End: 8}}, {{Version: "1", End: 8}}}
			require.Equal(t, want, got, "labels %q", labels)
		})
	}
}

func TestAPauseAbortsAllRequestsOfAServerWithOneCall(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", fake.Config{Script: fake.Chain(1 << 30), Latency: fake.Latency{PerToken: time.Second}, Interruptible: true})
		p := c.policy("a")
		var replies sync.WaitGroup
		replies.Go(func() { play(t.Context(), t, p, 20) })
		time.Sleep(1500 * time.Millisecond)
		before := a.Stats()
		resume, err := p.Abilities().Backend.Pause(t.Context())
		require.NoError(t, err)
		assert.EqualValues(t, 20, before.Active)
		assert.EqualValues(t, 1, a.Stats().Aborts-before.Aborts)
		resume()
		replies.Wait()
	})
}

// slowLine delays each request, and counts those that arrive.
type slowLine struct {
	delay   time.Duration
	arrived atomic.Int32
}

func (l *slowLine) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := sleep(r.Context(), l.delay); err != nil {
		return nil, err
	}
	l.arrived.Add(1)
	return nil, http.ErrSkipAltProtocol
}

func TestACheckThatHasBegunSendsNothingDuringAPause(t *testing.T) {
	for _, tc := range []struct {
		name  string
		delay time.Duration
		down  bool
	}{
		{"a health check", time.Second / 2, false},
		{"one that hangs", answerTimeout / 2, false},
		{"the probe of a return", time.Second, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				c.start("a", fake.Config{}, "v1")
				p, line := c.policy("a"), &slowLine{delay: tc.delay}
				p.network.transport.(*http.Transport).RegisterProtocol("http", line)
				if tc.down {
					p.fleet.eject(p.fleet.all()[0], refusedDial())
				}
				time.Sleep(healthEvery + pollInterval/2)
				began := time.Now()
				resume, err := p.pauser.pause(t.Context())
				require.NoError(t, err)
				assert.LessOrEqual(t, time.Since(began), healthEvery)
				before := line.arrived.Load()
				time.Sleep(time.Minute)
				assert.Equal(t, before, line.arrived.Load())
				assert.Equal(t, tc.down, p.fleet.isDown(p.fleet.all()[0]))
				resume()
				time.Sleep(time.Minute)
				require.Equal(t, "a:v1", play(t.Context(), t, p, 1))
			})
		})
	}
}

func TestPauserWaitsForARequestAndHoldsBackWhatFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleetOf(nil)
		p := newPauser(f, f.served, newAborter(backgroundOf(t), ""))
		var group sync.WaitGroup
		var passed atomic.Int32
		request := func() {
			assert.NoError(t, p.outsidePause(t.Context(), func() error {
				time.Sleep(time.Second)
				passed.Add(1)
				return nil
			}))
		}
		group.Go(request)
		synctest.Wait()
		resume, err := p.pause(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, 1, passed.Load(), "the running request has ended")

		group.Go(request)
		group.Go(func() {
			assert.NoError(t, p.betweenPauses(t.Context(), newReplica(nil, "", ""), func(context.Context) { passed.Add(1) }))
		})
		time.Sleep(time.Hour)
		require.EqualValues(t, 1, passed.Load())
		resume()
		group.Wait()
		require.EqualValues(t, 3, passed.Load())
		require.EqualValues(t, 1, f.served.weightChanges.Load())
	})
}

func TestPauserWaitsForAbortsThatAreOnTheirWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var arrived atomic.Bool
		r := replicasAt(t, transportFunc(func(r *http.Request) (*http.Response, error) {
			time.Sleep(abortTimeout / 2)
			arrived.Store(true)
			return status(http.StatusOK)(r)
		}), "a")[0]
		f := fleetOf(nil)
		p := newPauser(f, f.served, newAborter(backgroundOf(t), ""))
		p.aborter.sendAbort(r.conn, "/abort_requests", struct{}{})

		resume, err := p.pause(t.Context())
		require.NoError(t, err)
		defer resume()
		require.True(t, arrived.Load())
	})
}

func TestAPauseLetsARequestThatHangsReachItsTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleetOf(nil)
		p := newPauser(f, f.served, newAborter(backgroundOf(t), ""))
		ctx, timer, cancel := pausetime.WithTimeout(t.Context(), p.clock.Total, time.Minute)
		defer cancel()
		ctx = policy.WithOrigin(ctx, policy.Origin{Limit: timer})
		go func() {
			assert.NoError(t, p.outsidePause(ctx, func() error {
				<-ctx.Done()
				return nil
			}))
		}()
		synctest.Wait()
		limited, cancelPause := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancelPause()
		resume, err := p.pause(limited)
		require.NoError(t, err)
		resume()
	})
}
