package server

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/policytest"
	"focus/policy/scripted"
	"focus/rollout"
)

func prompt(ids ...rollout.TokenID) policy.Prompt {
	return policy.Prompt{Tokens: rollout.NewTokens(ids...), Covers: 1}
}

func sampling(maxTokens int) rollout.SamplingParams {
	sp := rollout.DefaultSampling()
	sp.MaxTokens, sp.Seed, sp.StopIDs = maxTokens, 42, []rollout.TokenID{scripted.IMEnd}
	return sp
}

// answerOK answers with "ok" and the terminator.
func answerOK(a *asked) answer { return ended(a, 'o', 'k', scripted.IMEnd) }

// ended is vllmAnswer for a model that always stops at its own end of sequence.
func ended(a *asked, ids ...rollout.TokenID) answer {
	own := *a
	own.StopTokenIDs = append(slices.Clone(a.StopTokenIDs), scripted.IMEnd)
	return vllmAnswer(&own, ids...)
}

// repeatable says that replies are reproducible, which is true for byPosition.
type repeatable struct{ *Policy }

func (r repeatable) Abilities() policy.Abilities {
	a := r.Policy.Abilities()
	a.Reproducible = true
	return a
}

// byPosition answers with ids that depend only on the length of the prompt and
// the position.
func byPosition(a *asked) answer {
	ids := make([]rollout.TokenID, max(a.MaxTokens, 1))
	for i := range ids {
		at := len(a.Prompt) + i
		ids[i] = rollout.TokenID('a' + (at*at+7*at)%26)
		if at%97 == 96 {
			ids[i] = scripted.IMEnd
		}
	}
	return ended(a, ids...)
}

func TestConformance(t *testing.T) {
	s := newServer(t, byPosition)
	s.models = strings.Replace(s.models, "200", "700", 1)
	policytest.Run(t, func(t *testing.T) policy.Policy {
		return repeatable{probed(t, s, func(c *Config) { c.EchoFirst, c.EchoEvery = 1, 2 })}
	})
}

func TestGenerate(t *testing.T) {
	s := newServer(t, answerOK)
	p := probed(t, s, func(c *Config) { c.Version = "step-3"; c.Priority = 7 })
	ctx := policy.WithOrigin(t.Context(), policy.Origin{Request: "rollout-1", Session: "rollout"})
	c, err := p.Generate(ctx, prompt(1, 2, 3), sampling(9))
	require.NoError(t, err)
	require.Positive(t, c.Latency)
	c.Latency = 0
	require.Equal(t, rollout.Completion{
		Tokens:   []rollout.TokenID{'o', 'k', scripted.IMEnd},
		Logprobs: []float32{scripted.Logprob('o'), scripted.Logprob('k'), scripted.Logprob(scripted.IMEnd)},
		Finish:   rollout.FinishStop, Matched: scripted.IMEnd, LogprobMode: rollout.LogprobsRaw, Exact: true,
		Versions: []rollout.VersionSpan{{Version: "step-3", Start: 0, End: 3}}, CachedTokens: -1, Server: s.URL,
	}, c)

	a := s.last()
	require.Equal(t, []rollout.TokenID{1, 2, 3}, a.Prompt)
	require.Equal(t, "tiny", a.Model)
	require.EqualValues(t, 42, a.Seed)
	require.Equal(t, 9, a.MaxTokens)
	require.Equal(t, "step-3", a.CacheSalt)
	require.Equal(t, 7, a.Priority)
	require.Equal(t, "rollout", a.header.Get("X-Session-Id"))
	require.Equal(t, a.RequestID, a.header.Get("X-Request-Id"))
	require.Regexp(t, `^rollout-1-[a-z0-9]{8}-[0-9a-z]+$`, a.RequestID)
	for _, field := range []string{"truncate_prompt_tokens", "stop", "max_completion_tokens", "n"} {
		require.NotContains(t, a.raw, field)
	}
	require.Empty(t, a.header.Get("Idempotency-Key"), "net/http would send such a request again by itself")

	d := p.Abilities().Description
	require.Equal(t, "tiny", d.Model)
	require.Equal(t, 200, d.Window)
}

func TestRequestIDsAreUnique(t *testing.T) {
	var n atomic.Int64
	s := newServer(t, answerOK)
	s.complete = func(w http.ResponseWriter, a *asked) {
		if n.Add(1)%2 == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		writeJSON(w, answerOK(a))
	}
	p := newPolicy(t, config(s.URL))
	seen := map[string]bool{}
	for range 5 {
		_, err := p.Generate(policy.WithOrigin(t.Context(), policy.Origin{Request: "same"}), prompt(1), sampling(4))
		require.NoError(t, err)
	}
	for _, a := range s.requests() {
		require.False(t, seen[a.RequestID], a.RequestID)
		seen[a.RequestID] = true
	}
	require.Len(t, seen, 10)
}

func TestWindowClamp(t *testing.T) {
	s := newServer(t, byPosition)
	p := probed(t, s)
	long := make([]rollout.TokenID, 195)
	c, err := p.Generate(t.Context(), prompt(long...), sampling(50))
	require.NoError(t, err)
	require.Len(t, c.Tokens, 5)
	require.Equal(t, rollout.FinishLength, c.Finish)
	require.Equal(t, 5, s.last().MaxTokens, "max_tokens must not exceed the room in the window")

	before := len(s.requests())
	_, err = p.Generate(t.Context(), prompt(make([]rollout.TokenID, 200)...), sampling(50))
	require.ErrorIs(t, err, policy.ErrContextFull)
	require.Len(t, s.requests(), before, "a request without room for a reply must not be sent")
}

func TestInvalidTemperature(t *testing.T) {
	p := newPolicy(t, config("http://127.0.0.1:1"))
	for _, temperature := range []float64{0.001, 2.5, -1} {
		sp := sampling(4)
		sp.Temperature = temperature
		_, err := p.Generate(t.Context(), prompt(1), sp)
		e, ok := errors.AsType[*policy.Error](err)
		require.True(t, ok, "temperature %v: %v", temperature, err)
		require.Equal(t, policy.KindRefused, e.Kind)
		require.ErrorContains(t, err, "temperature")
	}
}

// Each reply has one mistake, and the error names it.
func TestBadReplies(t *testing.T) {
	set := func(key string, v any) func(answer) { return func(a answer) { a.choice()[key] = v } }
	logprob := func(key string, v any) func(answer) { return func(a answer) { a.logprobs()[key] = v } }
	usage := func(key string, v any) func(answer) { return func(a answer) { a["usage"].(answer)[key] = v } }
	for name, c := range map[string]struct {
		change func(answer)
		want   string
		is     error
	}{
		"no ids":               {func(a answer) { set("token_ids", nil)(a); logprob("tokens", []string{"o", "k", "x"})(a) }, "the reply has no token ids: use vLLM 0.10.2", nil},
		"no logprobs":          {set("logprobs", nil), "the reply has no logprobs", nil},
		"a missing logprob":    {logprob("token_logprobs", []any{-1, -2}), "3 ids, but 2 logprobs", nil},
		"an extra logprob":     {logprob("token_logprobs", []any{-1, -2, -3, -4}), "3 ids, but 4 logprobs", nil},
		"null logprob":         {logprob("token_logprobs", []any{-1, nil, -3}), "logprob of id 107 at position 1 is unknown", nil},
		"vLLM's unknown":       {logprob("token_logprobs", []any{-1, -2, -9999.0}), "at position 2 is unknown (-9999)", nil},
		"lowest float":         {logprob("token_logprobs", []any{-3.4e38, -2, -1}), "at position 0 is unknown", nil},
		"positive":             {logprob("token_logprobs", []any{0.5, -2, -1}), "at position 0 is unknown", nil},
		"ids differ":           {logprob("tokens", []string{"token_id:1", "token_id:2", "token_id:3"}), "token_ids and logprobs have different ids", nil},
		"two choices":          {func(a answer) { a["choices"] = append(a["choices"].([]any), a.choice()) }, "2 choices", nil},
		"no choice":            {func(a answer) { a["choices"] = []any{} }, "0 choices", nil},
		"usage of the reply":   {usage("completion_tokens", 4), "the reply has 3 ids, but usage says 4", nil},
		"usage of the prompt":  {usage("prompt_tokens", 4), "usage says 4 prompt ids, but 3 were sent", policy.ErrEcho},
		"no usage":             {func(a answer) { a["usage"] = nil }, "no usage field", nil},
		"no echo":              {set("prompt_token_ids", nil), "no prompt_token_ids", nil},
		"another prompt":       {set("prompt_token_ids", []int{1, 9, 3}), "prompt id 1 was sent as 2, but the server used 9", policy.ErrEcho},
		"longer prompt":        {set("prompt_token_ids", []int{0, 1, 2, 3}), "the server used 4 prompt ids, but 3 were sent", policy.ErrEcho},
		"stop string":          {set("stop_reason", "###"), "stop string", nil},
		"stop id cut":          {set("stop_reason", 7), "stop id 7 ended the reply, but the last id is 258", nil},
		"no finish":            {set("finish_reason", nil), `unknown finish_reason ""`, nil},
		"unknown finish":       {set("finish_reason", "tool_calls"), `unknown finish_reason "tool_calls"`, nil},
		"stop id did not stop": {func(a answer) { replaceIDs(a, 'o', scripted.IMEnd, 'k') }, "the server ignores stop_token_ids", nil},
		"more than allowed":    {func(a answer) { replaceIDs(a, make([]rollout.TokenID, 10)...) }, "10 ids, but max_tokens was 9", nil},
		"no ids at all":        {func(a answer) { replaceIDs(a) }, `finish_reason "stop", but no ids`, nil},
		"null in usage":        {usage("completion_tokens", nil), "no usage field", nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t, func(a *asked) answer {
				out := answerOK(a)
				c.change(out)
				return out
			})
			p := newPolicy(t, config(s.URL))
			got, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(9))
			e, ok := errors.AsType[*policy.Error](err)
			require.True(t, ok, "%v, %+v", err, got)
			require.Equal(t, policy.KindBadReply, e.Kind, "%v", err)
			require.ErrorContains(t, err, c.want)
			require.ErrorContains(t, err, s.URL)
			if c.is != nil {
				require.ErrorIs(t, err, c.is)
			}
			require.Len(t, s.requests(), 9, "the request must be repeated as often as Retries says")
			require.EqualValues(t, 9, p.Stats().BadReplies)
			require.NotContains(t, err.Error(), "\n")
		})
	}
}

// replaceIDs replaces the ids of an answer, and everything that depends on them.
func replaceIDs(a answer, ids ...rollout.TokenID) {
	prompt := a.choice()["prompt_token_ids"].([]rollout.TokenID)
	fresh := vllmAnswer(&asked{Prompt: prompt, MaxTokens: len(ids), ReturnIDs: true}, ids...)
	if len(ids) == 0 {
		fresh = vllmAnswer(&asked{Prompt: prompt, MaxTokens: 0, ReturnIDs: true})
	}
	fresh.choice()["finish_reason"] = "stop"
	maps.Copy(a, fresh)
}

func TestNotAReply(t *testing.T) {
	for _, body := range []string{"<html>hello</html>", `{"choices":[{"token_ids":[1,2`, `{"object":"error"}`, ""} {
		s := newServer(t, answerOK)
		s.complete = func(w http.ResponseWriter, _ *asked) { io.WriteString(w, body) }
		_, err := newPolicy(t, config(s.URL)).Generate(t.Context(), prompt(1), sampling(4))
		e, ok := errors.AsType[*policy.Error](err)
		require.True(t, ok, "%q: %v", body, err)
		require.Equal(t, policy.KindBadReply, e.Kind, "%q: %v", body, err)
	}
}

func TestEchoSample(t *testing.T) {
	s := newServer(t, answerOK)
	p := probed(t, s, func(c *Config) { c.EchoFirst, c.EchoEvery = 2, 3 })
	before := len(s.requests())
	for range 9 {
		_, err := p.Generate(t.Context(), prompt(1), sampling(4))
		require.NoError(t, err)
	}
	var echo []bool
	for _, a := range s.requests()[before:] {
		echo = append(echo, a.ReturnIDs)
	}
	require.Equal(t, []bool{true, true, false, false, true, false, false, true, false}, echo)
	require.EqualValues(t, 4, p.Stats().Echoed)
}

// A server that writes tokens as text returns ids only together with the prompt.
func TestEchoAlwaysWhenNeeded(t *testing.T) {
	s := newServer(t, func(a *asked) answer {
		out := answerOK(a)
		names := out.logprobs()["tokens"].([]string)
		for i := range names {
			names[i] = "text"
		}
		return out
	})
	p := probed(t, s, func(c *Config) { c.EchoFirst, c.EchoEvery = 0, 0 })
	_, err := p.Generate(t.Context(), prompt(1), sampling(4))
	require.NoError(t, err)
	require.True(t, s.last().ReturnIDs)
}

func TestVersionAndSalt(t *testing.T) {
	s := newServer(t, answerOK)
	s.routes["/weight_info"] = `{"weight_version":"w1"}`
	p := probed(t, s)
	require.EqualValues(t, "w1", p.Version())
	c, err := p.Generate(t.Context(), prompt(1), sampling(4))
	require.NoError(t, err)
	require.EqualValues(t, "w1", c.Versions[0].Version)
	require.Equal(t, "w1", s.last().CacheSalt)

	p.SetVersion("run/step 2")
	_, err = p.Generate(t.Context(), prompt(1), sampling(4))
	require.NoError(t, err)
	require.Equal(t, dialect.Salt("run/step 2"), s.last().CacheSalt)

	p = probed(t, s, func(c *Config) { c.CacheSalt = false; c.Version = "mine" })
	_, err = p.Generate(t.Context(), prompt(1), sampling(4))
	require.NoError(t, err)
	require.Empty(t, s.last().CacheSalt)
	require.EqualValues(t, "mine", p.Version())
}

func TestAPIKey(t *testing.T) {
	t.Setenv("FOCUS_TEST_KEY", "sesame")
	s := newServer(t, answerOK)
	inner := s.Config.Handler
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer sesame" {
			w.WriteHeader(http.StatusUnauthorized)
			io.WriteString(w, `{"error":"Unauthorized: `+r.Header.Get("Authorization")+`"}`)
			return
		}
		inner.ServeHTTP(w, r)
	})
	p := probed(t, s, func(c *Config) { c.APIKeyEnv = "FOCUS_TEST_KEY" })
	_, err := p.Generate(t.Context(), prompt(1), sampling(4))
	require.NoError(t, err)

	p = newPolicy(t, config(s.URL))
	require.ErrorContains(t, p.Probe(t.Context()), "status 401, key rejected")
	_, err = p.Generate(t.Context(), prompt(1), sampling(4))
	require.ErrorContains(t, err, "status 401): key rejected: Unauthorized:; set api_key_env")

	t.Setenv("FOCUS_TEST_KEY", "open sesame")
	c := config(s.URL)
	c.APIKeyEnv = "FOCUS_TEST_KEY"
	p = newPolicy(t, c)
	_, err = p.Generate(t.Context(), prompt(1), sampling(4))
	require.ErrorContains(t, err, "Unauthorized: Bearer [api key]; set")
}

// An aborted reply is continued from its own ids. Each part has its own version.
func TestAbortContinues(t *testing.T) {
	s := newServer(t, nil)
	cfg := config(s.URL)
	cfg.Version = "v1"
	p := newPolicy(t, cfg)
	calls := 0
	s.complete = func(w http.ResponseWriter, a *asked) {
		switch calls++; calls {
		case 1:
			writeJSON(w, aborted(a, 'a', 'b'))
		case 2: // the server is loading new weights
			p.SetVersion("v2")
			w.WriteHeader(http.StatusServiceUnavailable)
		case 3: // aborted while it waited in the server's queue
			writeJSON(w, aborted(a))
		case 4:
			writeJSON(w, vllmAnswer(a, 'c', scripted.IMEnd))
		}
	}
	c, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(9))
	require.NoError(t, err)
	require.Equal(t, []rollout.TokenID{'a', 'b', 'c', scripted.IMEnd}, c.Tokens)
	require.Len(t, c.Logprobs, 4)
	require.Equal(t, []rollout.VersionSpan{{Version: "v1", Start: 0, End: 2}, {Version: "v2", Start: 2, End: 4}}, c.Versions)
	require.Equal(t, rollout.FinishStop, c.Finish)
	require.Equal(t, scripted.IMEnd, c.Matched)

	r := s.requests()
	require.Len(t, r, 4)
	require.Equal(t, []rollout.TokenID{1, 2, 3, 'a', 'b'}, r[3].Prompt)
	require.Equal(t, []int{9, 7, 7, 7}, []int{r[0].MaxTokens, r[1].MaxTokens, r[2].MaxTokens, r[3].MaxTokens}, "each request may only sample the rest")
	require.NotEqual(t, r[0].Seed, r[1].Seed, "each part needs its own seed")
	require.Equal(t, r[1].Seed, r[3].Seed, "a retry must keep its seed")
	st := p.Stats()
	require.Equal(t, [3]int64{1, 1, 2}, [3]int64{st.Continued, st.EmptyAborts, st.Retried})
}

func TestAbortAtMaxTokens(t *testing.T) {
	s := newServer(t, func(a *asked) answer { return aborted(a, 'a', 'b') })
	c, err := newPolicy(t, config(s.URL)).Generate(t.Context(), prompt(1), sampling(2))
	require.NoError(t, err)
	require.Equal(t, rollout.FinishLength, c.Finish)
	require.Len(t, s.requests(), 1)
}

func TestAbortsUntilNoRetryIsLeft(t *testing.T) {
	s := newServer(t, func(a *asked) answer { return aborted(a) })
	cfg := config(s.URL)
	cfg.Retries = 2
	_, err := newPolicy(t, cfg).Generate(t.Context(), prompt(1), sampling(2))
	e, ok := errors.AsType[*policy.Error](err)
	require.True(t, ok, "%v", err)
	require.Equal(t, policy.KindAborted, e.Kind)
	require.ErrorContains(t, err, "aborted the reply before its first id (after 3 attempts)")
}

// The server is told to abort attempts that may still be running. The request
// names them by the engine's own id.
func TestAbortOnCancel(t *testing.T) {
	s := newServer(t, answerOK)
	s.routes["/abort_requests"] = `{"status":"aborted","aborted":1}`
	p := probed(t, s)
	require.Equal(t, "/abort_requests", p.Capabilities().Abort)
	ctx, cancel := context.WithCancel(t.Context())
	release := make(chan struct{})
	s.complete = func(w http.ResponseWriter, _ *asked) {
		cancel()
		<-release
	}
	_, err := p.Generate(ctx, prompt(1), sampling(4))
	require.ErrorIs(t, err, context.Canceled)
	close(release)
	require.NoError(t, p.Close())
	s.mu.Lock()
	defer s.mu.Unlock()
	require.Len(t, s.aborts, 2, "one from the probe and one for the attempt")
	require.Equal(t, `{"request_ids":["cmpl-`+s.seen[len(s.seen)-1].RequestID+`-0"]}`, s.aborts[1])
}

func TestSlots(t *testing.T) {
	var open, most atomic.Int64
	s := newServer(t, nil)
	s.complete = func(w http.ResponseWriter, a *asked) {
		n := open.Add(1)
		defer open.Add(-1)
		for old := most.Load(); n > old && !most.CompareAndSwap(old, n); old = most.Load() {
		}
		writeJSON(w, answerOK(a))
	}
	cfg := config(s.URL)
	cfg.Connections = 3
	p := newPolicy(t, cfg)
	errs := make(chan error, 40)
	for range cap(errs) {
		go func() {
			_, err := p.Generate(t.Context(), prompt(1), sampling(4))
			errs <- err
		}()
	}
	for range cap(errs) {
		require.NoError(t, <-errs)
	}
	require.LessOrEqual(t, most.Load(), int64(3))

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := p.Generate(ctx, prompt(1), sampling(4))
	require.Equal(t, context.Canceled, err)
}

func TestScore(t *testing.T) {
	s := newServer(t, answerOK)
	p := probed(t, s)
	require.True(t, p.Capabilities().Score)
	got, err := p.Score(t.Context(), rollout.NewTokens(1, 2), []rollout.TokenID{3, 4})
	require.NoError(t, err)
	require.Equal(t, []float32{scripted.Logprob(3), scripted.Logprob(4)}, got)
	a := s.last()
	require.True(t, a.Echo)
	require.Zero(t, a.MaxTokens)
	require.False(t, a.ReturnIDs)
	require.Equal(t, 1.0, *a.Temperature)

	got, err = p.Score(t.Context(), rollout.Tokens{}, nil)
	require.NoError(t, err)
	require.Empty(t, got)
	_, err = p.Score(t.Context(), rollout.Tokens{}, make([]rollout.TokenID, 200))
	require.ErrorIs(t, err, policy.ErrContextFull, "the server also samples one id")
}

func TestScoreRefusesBadReplies(t *testing.T) {
	for name, c := range map[string]struct {
		change func(answer)
		want   string
	}{
		"not echoed":     {func(a answer) { a.choice()["logprobs"] = nil }, "cannot score"},
		"unknown":        {func(a answer) { a.logprobs()["token_logprobs"] = []any{nil, nil, -1} }, "logprob of id 2 at position 1 is unknown"},
		"other ids":      {func(a answer) { a.logprobs()["tokens"] = []string{"token_id:1", "token_id:2", "token_id:9"} }, "scored other ids"},
		"the reply only": {func(a answer) { a.logprobs()["tokens"] = []string{"token_id:1"} }, "for a prompt of 3"},
		"no choice":      {func(a answer) { a["choices"] = []any{} }, "0 choices"},
	} {
		s := newServer(t, func(a *asked) answer {
			out := vllmAnswer(a, 'x')
			c.change(out)
			return out
		})
		_, err := newPolicy(t, config(s.URL)).Score(t.Context(), rollout.NewTokens(1), []rollout.TokenID{2, 3})
		require.ErrorContains(t, err, c.want, name)
	}
}

func TestPromptChunksAreJoined(t *testing.T) {
	s := newServer(t, answerOK)
	p := newPolicy(t, config(s.URL))
	tokens := rollout.Tokens{}
	var want []rollout.TokenID
	for i := range rollout.TokenID(50) {
		tokens, want = tokens.Append(i, i*31), append(want, i, i*31)
	}
	_, err := p.Generate(t.Context(), policy.Prompt{Tokens: tokens}, sampling(4))
	require.NoError(t, err, "a prompt in many chunks")
	require.True(t, slices.Equal(want, s.last().Prompt))
}
