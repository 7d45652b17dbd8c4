package remote_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/env"
	"focus/env/remote"
	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echo returns an environment that repeats replies, with a number that no two answers share.
func echo(c remote.Config) *remote.Env {
	answers := 0
	return remote.New(remote.Protocol{
		Name: "echo", Key: "url",
		Probe: func(context.Context) (env.Abilities, error) { return env.Abilities{}, nil },
		Open: func(context.Context, rollout.Task) (*remote.Session, error) {
			return &remote.Session{
				Messages: []rollout.Message{rollout.User("Say something.")},
				Close:    func() error { return nil },
				Reply: func(_ context.Context, text string) (remote.Result, error) {
					answers++
					return remote.Result{Result: text + " #" + string(rune('a'+answers))}, nil
				},
			}, nil
		},
	}, c)
}

func say(text string) rollout.Action { return rollout.Text{Content: text} }

// hashes returns the hashes of the same reply in two sessions.
func hashes(t *testing.T, e env.Env) (a, b string) {
	out := make([]string, 2)
	for i := range out {
		start, err := e.Reset(t.Context(), rollout.Task{})
		require.NoError(t, err)
		_, tr, err := e.Step(t.Context(), start.Session, say("hello"))
		require.NoError(t, err)
		out[i] = e.Abilities().ObservationHash(tr)
		require.NoError(t, start.Session.Close())
	}
	return out[0], out[1]
}

func TestIgnoredTextIsNotHashed(t *testing.T) {
	a, b := hashes(t, echo(remote.Config{}))
	require.NotEqual(t, a, b)
	a, b = hashes(t, echo(remote.Config{Ignore: "#."}))
	require.Equal(t, a, b)
}

// A rollout waits for the session of another one, for as long as that takes.
func TestWaitForASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := echo(remote.Config{Sessions: 1})
		first, err := e.Reset(t.Context(), rollout.Task{})
		require.NoError(t, err)
		go func() {
			time.Sleep(time.Hour) // the policy is slow
			_ = first.Session.Close()
		}()
		began := time.Now()
		second, err := e.Reset(t.Context(), rollout.Task{})
		require.NoError(t, err)
		require.Equal(t, time.Hour, time.Since(began))
		require.NoError(t, second.Session.Close())
	})
}

// If other programs hold all sessions, the job says so instead of waiting for ever.
func TestFullServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := remote.New(remote.Protocol{Name: "full", Key: "url", Probe: func(context.Context) (env.Abilities, error) {
			return env.Abilities{}, remote.ErrFull
		}}, remote.Config{RequestTime: time.Second})
		err := e.Abilities().Probe(t.Context())
		require.ErrorIs(t, err, remote.ErrFull)
		require.ErrorContains(t, err, "url: the server has no free session: other programs use all of them")
	})
}

// restarting returns an environment whose server fails with err from the first session until
// the time back.
func restarting(back time.Duration, err error) *remote.Env {
	began := time.Now()
	return remote.New(remote.Protocol{
		Name: "restarting", Key: "url",
		Open: func(context.Context, rollout.Task) (*remote.Session, error) {
			if time.Since(began) < back {
				return nil, err
			}
			return &remote.Session{Close: func() error { return nil }}, nil
		},
	}, remote.Config{})
}

func TestRolloutWaitsForAServerThatRestarts(t *testing.T) {
	gone := &remote.Error{Why: remote.Unreachable, Server: "s", Err: errors.New("connection refused")}
	for name, c := range map[string]struct {
		back    time.Duration
		err     error
		waits   time.Duration
		problem string
	}{
		"it comes back":      {back: 30 * time.Second, err: gone, waits: 30 * time.Second},
		"it stays away":      {back: time.Hour, err: gone, waits: 45 * time.Second, problem: "within 45s (run.outage_wait)"},
		"it refuses":         {back: time.Hour, err: &remote.Error{Why: remote.Refused, Err: errors.New("no such game")}, problem: "no such game"},
		"it does not answer": {back: time.Hour, err: &remote.Error{Why: remote.Unreachable, Err: context.DeadlineExceeded}, problem: "no answer within request_time (1m0s)"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, began := restarting(c.back, c.err), time.Now()
				ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: 45 * time.Second})
				var start env.Start
				err := blame.Await(ctx, func() (err error) {
					start, err = e.Reset(ctx, rollout.Task{})
					return err
				})
				require.InDelta(t, c.waits, time.Since(began), float64(5*time.Second))
				if c.problem != "" {
					require.ErrorContains(t, err, c.problem)
					return
				}
				require.NoError(t, err)
				require.NoError(t, start.Session.Close())
			})
		})
	}
}

func TestStatusesOfAServerThatIsAway(t *testing.T) {
	for status, want := range map[int]remote.Cause{404: remote.Refused, 429: remote.Broken, 500: remote.Broken, 501: remote.Broken, 502: remote.Unreachable, 503: remote.Unreachable} {
		require.Equal(t, want, remote.CauseOf(status), status)
	}
}

// A call that takes too long is a mistake only if the server still answers others.
func TestCallOverItsTimeLimit(t *testing.T) {
	for name, c := range map[string]struct {
		// returns says whether the call returns when its time is over.
		returns, frozen bool
	}{
		"the tool is slow": {returns: true}, "the tool hangs": {},
		"the server is frozen": {returns: true, frozen: true}, "the server is frozen and the call hangs": {frozen: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Hour) // until the call that hangs returns
				e := remote.New(remote.Protocol{Name: "slow", Open: func(context.Context, rollout.Task) (*remote.Session, error) {
					return &remote.Session{
						Tools: []rollout.ToolSchema{{Name: "run", Parameters: json.RawMessage(`{"type":"object"}`)}},
						Call: func(ctx context.Context, _ string, _ json.RawMessage) (remote.Result, error) {
							<-ctx.Done()
							if !c.returns {
								time.Sleep(time.Minute)
							}
							return remote.Result{}, ctx.Err()
						},
						Ping: func(ctx context.Context) error {
							if c.frozen {
								<-ctx.Done()
							}
							return ctx.Err()
						},
						Close: func() error { return nil },
					}, nil
				}}, remote.Config{Limits: env.Limits{CallTime: 10 * time.Second}})
				start, err := e.Reset(t.Context(), rollout.Task{})
				require.NoError(t, err)
				defer start.Session.Close()
				// The first call is another mistake, which must not hide the time limit.
				_, tr, err := e.Step(t.Context(), start.Session, rollout.Calls{Calls: []rollout.ToolCall{{Name: "x"}, {Name: "run", Arguments: json.RawMessage(`{}`)}}})
				if c.frozen {
					require.ErrorContains(t, err, "does not answer a ping")
					return
				}
				require.NoError(t, err)
				require.Contains(t, tr.Observations[1].Content, "run took over 10s")
				require.Equal(t, !c.returns, tr.Done)
			})
		})
	}
}

// The error of a server that is too slow names the key to change.
func TestSlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := remote.New(remote.Protocol{Name: "slow", Key: "url", Probe: func(ctx context.Context) (env.Abilities, error) {
			<-ctx.Done()
			return env.Abilities{}, ctx.Err()
		}}, remote.Config{RequestTime: time.Second})
		require.ErrorContains(t, e.Abilities().Probe(t.Context()), "url: no answer within request_time (1s)")
	})
}

// Uvicorn closes connections that were idle for 5 s. A request that meets such an end is lost, and it
// must not be sent again.
func TestIdleConnectionsAreClosedBeforeTheServerDoesIt(t *testing.T) {
	client, err := remote.NewClient("", remote.Config{})
	require.NoError(t, err)
	transport := reflect.ValueOf(client.Transport).FieldByName("Transport").Interface().(*http.Transport)
	require.Positive(t, transport.IdleConnTimeout)
	require.Less(t, transport.IdleConnTimeout, 5*time.Second)
}

// The key is for the server of the job, not for others that it redirects to.
func TestKeyIsSentToTheServerOnly(t *testing.T) {
	t.Setenv("GAME_KEY", "abc")
	got := make(chan string, 2)
	note := func(w http.ResponseWriter, r *http.Request) { got <- r.Header.Get("Authorization") }
	other := httptest.NewServer(http.HandlerFunc(note))
	defer other.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		note(w, r)
		http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	client, err := remote.NewClient(server.URL, remote.Config{APIKeyEnv: "GAME_KEY"})
	require.NoError(t, err)
	defer client.CloseIdleConnections()
	require.NoError(t, remote.Ping(t.Context(), client, server.URL, "/"))
	require.Equal(t, "Bearer abc", <-got)
	require.Empty(t, <-got)
	_, err = remote.NewClient(server.URL, remote.Config{APIKeyEnv: "NO_SUCH_KEY"})
	require.EqualError(t, err, "api_key_env: the environment variable NO_SUCH_KEY is not set")
}

func TestLongObservationIsCut(t *testing.T) {
	messages := remote.Opening(env.Limits{ResultBytes: 3}, []rollout.Message{rollout.User("Read.")}, "abcdef")
	require.Equal(t, []rollout.Message{rollout.User("Read.\n\nabc\n[cut: 3 of 6 bytes shown]")}, messages)
}

func TestURLWithAQuery(t *testing.T) {
	require.EqualError(t, remote.CheckURL("http://a:1?x=1", ""), `url: remove what begins with the question mark, write "http://a:1"`)
}

func TestReward(t *testing.T) {
	for raw, want := range map[string]any{"0.5": 0.5, "true": 1.0, "false": 0.0, "null": nil, `"1"`: nil, "": nil} {
		got := remote.Reward(json.RawMessage(raw))
		if want == nil {
			require.Nil(t, got, raw)
			continue
		}
		require.Equal(t, want, *got, raw)
	}
}

func TestErrorsSayWhetherToTryAgain(t *testing.T) {
	for why, again := range map[remote.Cause]bool{remote.Unreachable: true, remote.Lost: true, remote.Broken: true, remote.Refused: false} {
		err := &remote.Error{Why: why, Server: "s", Err: errors.New("x")}
		require.Equal(t, again, err.Temporary(), why)
		require.Equal(t, string(why), err.Cause())
	}
}
