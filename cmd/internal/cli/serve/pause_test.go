package serve_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/serve"
	"focus/rollout"
)

// oneLetter is a backend whose weights are a letter, which it repeats. The name of a checkpoint is its letter.
type oneLetter struct {
	letter   atomic.Int32
	perToken time.Duration
}

func (b *oneLetter) Generate(ctx context.Context, r serve.Request) (serve.Reply, error) {
	rep := serve.Reply{Finish: rollout.FinishLength}
	token := serve.Token{ID: b.letter.Load(), Logprob: logprob(b.letter.Load())}
	for range r.Sampling.MaxTokens {
		select {
		case <-time.After(b.perToken):
		case <-ctx.Done():
			return serve.Reply{}, ctx.Err()
		}
		r.OnToken(token)
		rep.Tokens = append(rep.Tokens, token)
	}
	return rep, nil
}

// slowServer takes a second for each token.
type slowServer struct {
	t *testing.T
	http.Handler
}

// onSlowServers runs a test with a slow backend, and with a quick one that Config.PerToken slows down.
func onSlowServers(t *testing.T, test func(*testing.T, slowServer)) {
	t.Run("slow backend", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, newSlowServer(t, config(), &oneLetter{perToken: time.Second})) })
	})
	t.Run("per token", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, newPacedServer(t)) })
	})
}

func newPacedServer(t *testing.T) slowServer {
	c := config()
	c.PerToken = time.Second
	return newSlowServer(t, c, &oneLetter{})
}

func newSlowServer(t *testing.T, c serve.Config, b *oneLetter) slowServer {
	b.letter.Store('a')
	c.MaxSeqs, c.Score = 2, scoring{}.Score
	c.LoadWeights = func(_ context.Context, folder string) error {
		b.letter.Store(int32(folder[0]))
		return nil
	}
	h, err := serve.New(c, b)
	require.NoError(t, err)
	return slowServer{t, h}
}

func (s slowServer) call(method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(s.t.Context(), method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

func (s slowServer) post(path, body string) string {
	w := s.call(http.MethodPost, path, body)
	assert.Equal(s.t, http.StatusOK, w.Code, w.Body.String())
	return w.Body.String()
}

func (s slowServer) load(letter string) {
	s.post("/collective_rpc", `{"method":"reload_weights","kwargs":{"weights_path":"`+letter+`"}}`)
}

// begin sends a request for five tokens. The channel gets the letters of its ids and its finish reason.
func (s slowServer) begin(id string, fields ...string) <-chan string {
	fields = append(fields, `"prompt":[65],"max_tokens":5,"logprobs":0,"return_token_ids":true,"request_id":"`+id+`"`)
	out := make(chan string, 1)
	go func() {
		var reply struct {
			Choices []struct {
				IDs      []rollout.TokenID `json:"token_ids"`
				Finish   string            `json:"finish_reason"`
				Logprobs struct {
					Values []float32 `json:"token_logprobs"`
				}
			}
		}
		assert.NoError(s.t, json.Unmarshal([]byte(s.post("/v1/completions", "{"+strings.Join(fields, ",")+"}")), &reply))
		c := reply.Choices[0]
		if !slices.Contains(fields, `"echo":true`) {
			assert.True(s.t, slices.EqualFunc(c.IDs, c.Logprobs.Values, func(id rollout.TokenID, l float32) bool { return l == logprob(id) }), c)
		}
		out <- letters{}.Decode(c.IDs) + " " + c.Finish
	}()
	synctest.Wait()
	return out
}

func TestAnAbortReturnsTheTokensSoFar(t *testing.T) {
	onSlowServers(t, func(t *testing.T, s slowServer) {
		named, other := s.begin("x"), s.begin("y")
		queued := s.begin("z")
		time.Sleep(2500 * time.Millisecond)
		s.post("/abort_requests", `{"request_ids":["cmpl-z-0"]}`)
		assert.JSONEq(t, `{"status":"aborted","aborted":2}`, s.post("/abort_requests", `{"request_ids":["cmpl-x-0","y"]}`))
		assert.Equal(t, "aa abort", <-named)
		assert.Equal(t, " abort", <-queued)
		assert.Equal(t, "aaaaa length", <-other)
	})
}

func TestAnAbortWithoutIDsEndsAllRequests(t *testing.T) {
	onSlowServers(t, func(t *testing.T, s slowServer) {
		for _, body := range []string{`{}`, `{"request_ids":[]}`} {
			first, second := s.begin("x"), s.begin("y")
			time.Sleep(1500 * time.Millisecond)
			assert.JSONEq(t, `{"status":"aborted","aborted":2}`, s.post("/abort_requests", body))
			assert.Equal(t, "a abort", <-first)
			assert.Equal(t, "a abort", <-second)
		}
		assert.Equal(t, "aaaaa length", <-s.begin("x"), "an abort is no pause")
	})
}

func TestAPauseEndsOpenRequestsAndHoldsNewOnes(t *testing.T) {
	for query, want := range map[string]string{"": "aaa abort", "?mode=abort": "aaa abort", "?mode=wait": "aaaaa length", "?mode=keep": "aaaaa length"} {
		onSlowServers(t, func(t *testing.T, s slowServer) {
			open := s.begin("x")
			time.Sleep(3500 * time.Millisecond)
			s.post("/pause"+query, "")
			synctest.Wait()
			require.Len(t, open, 1, "the pause has returned while a request ran")
			assert.Equal(t, want, <-open, query)
			assert.JSONEq(t, `{"is_paused":true}`, s.call(http.MethodGet, "/is_paused", "").Body.String())

			held, dropped := s.begin("y"), s.begin("z")
			time.Sleep(time.Hour)
			s.post("/pause?mode=wait", "")
			s.post("/abort_requests", `{"request_ids":["cmpl-z-0"]}`)
			assert.Equal(t, " abort", <-dropped)
			s.load("b")
			s.post("/resume", "")
			assert.Equal(t, "bbbbb length", <-held)
			assert.JSONEq(t, `{"is_paused":false}`, s.call(http.MethodGet, "/is_paused", "").Body.String())
		})
	}
}

func TestASlowReplyGoesOnWithTheWeightsThatAreLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPacedServer(t)
		whole, stopped := s.begin("x"), s.begin("y", `"stop":"ab"`)
		time.Sleep(2500 * time.Millisecond)
		s.load("b")
		assert.Equal(t, "aabbb length", <-whole)
		assert.Equal(t, "aab stop", <-stopped)
	})
}

func TestChecksOfTheWeightsAreNotSlowedDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPacedServer(t)
		assert.Len(t, s.begin("x", `"echo":true`), 1)
		assert.Len(t, s.begin("y", `"prompt_logprobs":0`), 1)
		began := time.Now()
		s.post("/v1/completions", `{"prompt":[[65],[66]]}`)
		assert.Zero(t, time.Since(began))
	})
}

func TestAPauseLetsScoresFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlowServer(t, config(), &oneLetter{perToken: time.Second})
		scored := s.begin("x", `"prompt_logprobs":0`)
		s.post("/pause", "")
		assert.Equal(t, "aaaaa length", <-scored)
	})
}

func TestBadAbortsAndPausesAreRefused(t *testing.T) {
	s := newPacedServer(t)
	for _, c := range [][2]string{{"/abort_requests", ""}, {"/abort_requests", `[]`}, {"/abort_requests", `{"request_ids":"x"}`}, {"/pause?mode=now", ""}} {
		assert.Equal(t, http.StatusBadRequest, s.call(http.MethodPost, c[0], c[1]).Code, c)
	}
	assert.JSONEq(t, `{"is_paused":false}`, s.call(http.MethodGet, "/is_paused", "").Body.String())
}
