package reward

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// trip answers requests without a network, the last answer again and again.
type trip struct {
	mu      sync.Mutex
	answers []func(*http.Request) (*http.Response, error)
	at      []time.Time
}

func (r *trip) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	r.mu.Lock()
	r.at = append(r.at, time.Now())
	answer := r.answers[min(len(r.at), len(r.answers))-1]
	r.mu.Unlock()
	return answer(req)
}

func status(code int, body string, header ...string) func(*http.Request) (*http.Response, error) {
	return func(*http.Request) (*http.Response, error) {
		resp := &http.Response{StatusCode: code, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
		for i := 0; i < len(header); i += 2 {
			resp.Header.Set(header[i], header[i+1])
		}
		return resp, nil
	}
}

func resets(*http.Request) (*http.Response, error) { return nil, errors.New("connection reset") }

func hangs(req *http.Request) (*http.Response, error) {
	<-req.Context().Done()
	return nil, req.Context().Err()
}

func offline(r *trip) Reward {
	c := HTTPConfig{URL: "http://scores/"}.withDefaults()
	return over(c, service.Over(c.URL, "", r))
}

var two = []Sample{replied("1", 1), replied("2", 2)}

func TestScoresOfAService(t *testing.T) {
	for name, c := range map[string]struct {
		answer string
		want   [2]any // a number, nil, or the cause of a failure
		extra  [2]string
	}{
		"numbers":          {`{"scores": [1.0, -2e1]}`, [2]any{1.0, -20.0}, [2]string{}},
		"null":             {`{"scores": [null, 0]}`, [2]any{nil, 0.0}, [2]string{}},
		"true and false":   {`{"scores": [true, false]}`, [2]any{1.0, 0.0}, [2]string{}},
		"objects":          {`{"scores": [{"score": 0.5, "why": "half"}, {"score": null, "a": 1}]}`, [2]any{0.5, nil}, [2]string{`{"why":"half"}`, `{"a":1}`}},
		"an error of one":  {`{"scores": [{"error": "no model"}, 1]}`, [2]any{CauseRaised, 1.0}, [2]string{}},
		"no error":         {`{"scores": [{"error": null, "score": 1}, 1]}`, [2]any{1.0, 1.0}, [2]string{`{"error":null}`, ``}},
		"NaN and infinity": {`{"scores": [NaN, {"score": -Infinity, "a": 1}]}`, [2]any{CauseNotANumber, CauseNotANumber}, [2]string{``, `{"a":1}`}},
		"too large":        {`{"scores": [1e999, 1]}`, [2]any{CauseNotANumber, 1.0}, [2]string{}},
		"no numbers":       {`{"scores": ["1", [1]]}`, [2]any{CauseNotANumber, CauseNotANumber}, [2]string{}},
		"no score":         {`{"scores": [{"reward": 1}, 1]}`, [2]any{CauseNotANumber, 1.0}, [2]string{}},
		"too few":          {`{"scores": []}`, [2]any{CauseWrongLength, CauseWrongLength}, [2]string{}},
		"too many":         {`{"scores": [1, 2, 3]}`, [2]any{CauseWrongLength, CauseWrongLength}, [2]string{}},
		"no scores":        {`{}`, [2]any{CauseWrongLength, CauseWrongLength}, [2]string{}},
		"no JSON":          {`<html>`, [2]any{CauseNotANumber, CauseNotANumber}, [2]string{}},
	} {
		t.Run(name, func(t *testing.T) {
			got := offline(&trip{answers: []func(*http.Request) (*http.Response, error){status(200, c.answer)}}).Score(t.Context(), two)
			require.Len(t, got, 2)
			for i, s := range got {
				switch want := c.want[i].(type) {
				case string:
					require.NotNil(t, s.Failure)
					require.Equal(t, want, s.Failure.Cause, s.Failure.Detail)
					require.Nil(t, s.Value)
				case float64:
					require.Nil(t, s.Failure)
					require.Equal(t, want, *s.Value)
				default:
					require.Nil(t, s.Failure)
					require.Nil(t, s.Value)
				}
				require.Equal(t, c.extra[i], string(s.Extra))
			}
		})
	}
}

func TestRequestsAreRetried(t *testing.T) {
	ok := status(200, `{"scores": [1]}`)
	type answers = []func(*http.Request) (*http.Response, error)
	// Each wait is from half of this time to all of it.
	patience := []time.Duration{250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 15 * time.Second, 15 * time.Second}
	for name, c := range map[string]struct {
		answers answers
		cause   string
		waits   []time.Duration
	}{
		"works":         {answers{ok}, "", nil},
		"comes back":    {answers{resets, status(500, ""), status(429, "", "Retry-After", "3"), status(503, "", "Retry-After", "9999"), ok}, "", []time.Duration{250 * time.Millisecond, 500 * time.Millisecond, 3 * time.Second, 15 * time.Second}},
		"stays away":    {answers{resets}, CauseUnreachable, patience},
		"stays full":    {answers{status(503, "", "Retry-After", "0")}, CauseUnreachable, patience},
		"raises always": {answers{status(500, "", "Retry-After", "0")}, CauseUnreachable, patience},
		"refuses":       {answers{status(422, `{"detail": "no field x"}`), ok}, CauseUnreachable, nil},
		"redirects":     {answers{status(307, ""), ok}, CauseUnreachable, nil},
		"hangs":         {answers{hangs, ok}, CauseTimeLimit, nil},
		"bad answer":    {answers{status(200, `{}`), ok}, CauseWrongLength, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &trip{answers: c.answers}
				got := offline(r).Score(t.Context(), two[:1])
				require.Len(t, got, 1)
				for _, s := range got {
					if c.cause == "" {
						require.Nil(t, s.Failure)
						continue
					}
					require.NotNil(t, s.Failure)
					require.Equal(t, c.cause, s.Failure.Cause)
					require.Contains(t, s.Failure.Detail, "http://scores/")
				}
				var waits []time.Duration
				for i := 1; i < len(r.at); i++ {
					waits = append(waits, r.at[i].Sub(r.at[i-1]))
				}
				require.Len(t, waits, len(c.waits))
				for i, longest := range c.waits {
					require.InDelta(t, longest*3/4, waits[i], float64(longest/4))
				}
			})
		})
	}
}

// Each service breaks if one of the samples has the reply "bad".
func TestOneBadSampleCostsOnlyItsOwnScore(t *testing.T) {
	for name, breaks := range map[string]func(*http.Request) (*http.Response, error){
		"raises": status(500, ""), "refuses": status(422, ""), "ends": resets, "hangs": hangs, "no scores": status(200, "{}"),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := HTTPConfig{URL: "http://scores/"}.withDefaults()
				service := service.Over(c.URL, "", &trip{answers: []func(*http.Request) (*http.Response, error){func(req *http.Request) (*http.Response, error) {
					var asked request
					if err := json.NewDecoder(req.Body).Decode(&asked); err != nil {
						return nil, err
					}
					scores := []int{}
					for _, s := range asked.Samples {
						if s.Reply == "bad" {
							return breaks(req)
						}
						scores = append(scores, len(asked.Samples))
					}
					return status(200, string(object(map[string][]int{"scores": scores})))(req)
				}}})
				samples := []Sample{replied("1", 1), replied("bad", 1), replied("3", 1)}
				got := over(c, service).Score(t.Context(), samples)
				require.Equal(t, 1.0, *got[0].Value)
				require.NotNil(t, got[1].Failure)
				require.Equal(t, 1.0, *got[2].Value)

				c.Compares = true
				for _, s := range over(c, service).Score(t.Context(), samples) {
					require.NotNil(t, s.Failure, "a score that compares a rollout with no other one is wrong")
				}
			})
		})
	}
}

func TestAJobThatEndsStopsTheRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &trip{answers: []func(*http.Request) (*http.Response, error){status(503, "", "Retry-After", "10")}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.NotNil(t, offline(r).Score(ctx, two)[0].Failure)
		require.Len(t, r.at, 1)
	})
}

func TestOverHTTP(t *testing.T) {
	t.Setenv("SCORE_KEY", "secret")
	var key string
	var asked json.RawMessage
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key = r.Header.Get("Authorization")
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
			t.Error(err)
		}
		if bytes.Contains(asked, []byte("t1")) {
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, "wrong key: "+key)
		}
	}))
	defer srv.Close()
	c := HTTPConfig{URL: srv.URL, APIKeyEnv: "SCORE_KEY"}
	r, err := HTTP(t.Context(), c)
	require.NoError(t, err)
	defer func() { require.NoError(t, r.Close()) }()

	call := rollout.Message{Role: rollout.RoleAssistant, Earlier: &rollout.Message{Content: "It "}, Content: "is 5."}
	got := r.Score(t.Context(), []Sample{{
		Task:   rollout.Task{ID: "t1", Truth: json.RawMessage(`"5"`), Row: json.RawMessage(`{"question":"2+3?","answer":"5"}`)},
		Prompt: []rollout.Message{rollout.User("2+3?")}, Completion: []rollout.Message{call}, Text: "It is 5.", Stop: rollout.StopAnswered,
	}})
	require.JSONEq(t, `{"samples": [{
		"task": "t1", "prompt": [{"role": "user", "content": "2+3?"}], "completion": [{"role": "assistant", "content": "It is 5."}],
		"text": "It is 5.", "reply": "It is 5.", "truth": "5", "row": {"question": "2+3?", "answer": "5"}, "stop": "answered", "truncated": false}]}`, string(asked))
	require.Equal(t, "Bearer secret", key)
	require.NotContains(t, got[0].Failure.Detail, "secret")
	require.Contains(t, got[0].Failure.Detail, "status 403: \"wrong key: Bearer [api key]\"; set api_key_env")

	c.APIKeyEnv = "NOBODY_SET_THIS_KEY"
	_, err = HTTP(t.Context(), c)
	require.ErrorContains(t, err, "api_key_env: the environment variable NOBODY_SET_THIS_KEY is not set")
}

func TestWrongAddressIsFoundAtTheStart(t *testing.T) {
	srv := httptest.NewServer(http.NotFoundHandler())
	_, err := HTTP(t.Context(), HTTPConfig{URL: srv.URL + "/nope"})
	require.ErrorContains(t, err, "/nope answers with status 404; is this the address that takes POST requests?")
	srv.Close()
	_, err = HTTP(t.Context(), HTTPConfig{URL: srv.URL})
	require.ErrorContains(t, err, "the service does not answer")
	for _, url := range []string{"me:hunter2@127.0.0.1/score", "http://me:hunter2/@127.0.0.1", "ftp://127.0.0.1/score?token=hunter2"} {
		err := HTTPConfig{URL: url}.Validate()
		require.ErrorContains(t, err, "http://")
		require.NotContains(t, err.Error(), "hunter2")
	}
}

// Each sample gets a finite value, no value, or a failure.
func FuzzReadScores(f *testing.F) {
	for _, s := range []string{`{"scores": [1, {"score": NaN}]}`, `{"scores": [{"score": null, "a": [1]}, {"error": 1}]}`, `{"scores": [-Infinity, 1e999]}`, `{"scores": null}`, `[`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		scores, failed := readScores(text, two, blame.Outages{})
		if failed == nil && len(scores) != 2 {
			t.Fatalf("%d scores of %q", len(scores), text)
		}
		for _, s := range scores {
			if s.Value != nil && (s.Failure != nil || math.IsNaN(*s.Value) || math.IsInf(*s.Value, 0)) {
				t.Fatalf("value %v, failure %v of %q", *s.Value, s.Failure, text)
			}
			if s.Extra != nil && !json.Valid(s.Extra) {
				t.Fatalf("extra %q of %q", s.Extra, text)
			}
		}
	})
}

func TestAFrozenServiceIsWaitedFor(t *testing.T) {
	// It wakes up during a request, or during the probe after one.
	for _, frozen := range []time.Duration{10 * time.Minute, 10*time.Minute + 30*time.Second} {
		synctest.Test(t, func(t *testing.T) {
			awake := time.Now().Add(frozen)
			r := offline(&trip{answers: []func(*http.Request) (*http.Response, error){func(req *http.Request) (*http.Response, error) {
				select {
				case <-time.After(time.Until(awake)):
					return status(200, `{"scores": [1]}`)(req)
				case <-req.Context().Done():
					return nil, req.Context().Err()
				}
			}}})
			ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: 15 * time.Minute})
			require.NoError(t, blame.Await(ctx, func() error {
				if f := r.Score(ctx, two[:1])[0].Failure; f != nil {
					return f
				}
				return nil
			}))
		})
	}
}
