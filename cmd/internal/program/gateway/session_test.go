package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/batch/facts"
	"focus/internal/host/kvslot"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// listen gives the rig a gateway with a listener, and a new session on it.
func (r *rig) listen() {
	var err error
	r.gateway, err = Listen()
	require.NoError(r, err)
	r.Cleanup(func() { require.NoError(r, r.gateway.Close()) })
	r.session = r.newSession("task")
}

// postOverTCP sends a request of Chat Completions to a base address. The status is 0 if no answer came.
func postOverTCP(ctx context.Context, url, key string, request obj) int {
	data, _ := json.Marshal(request)
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, url+chatPath, bytes.NewReader(data))
	req.Header.Set("Authorization", "Bearer "+key)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	defer func() { _ = resp.Body.Close() }()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

func TestAKeyOpensOneSession(t *testing.T) {
	r := open(t)
	r.listen()
	other := r.newSession("other")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	r.session.Serve(l)
	ownListener := "http://" + l.Addr().String()
	for _, c := range []struct {
		name, url, key string
		status         int
	}{
		{"its key", r.session.URL(), r.session.Key(), http.StatusOK},
		{"its key without its path", r.gateway.url, r.session.Key(), http.StatusOK},
		{"no key", r.session.URL(), "", http.StatusUnauthorized},
		{"no key and no path", r.gateway.url, "", http.StatusUnauthorized},
		{"only the prefix of a key", r.session.URL(), "sk-focus-", http.StatusUnauthorized},
		{"a longer key", r.session.URL(), r.session.Key() + "0", http.StatusUnauthorized},
		{"the key of another session", r.session.URL(), other.Key(), http.StatusUnauthorized},
		{"its key on its own listener", ownListener, r.session.Key(), http.StatusOK},
		{"another session on its own listener", ownListener + other.Path(), other.Key(), http.StatusUnauthorized},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.status, postOverTCP(t.Context(), c.url, c.key, body(user("hi"))))
		})
	}
	require.Equal(t, facts.RefusedRequest, r.endRefused().Failure.Cause, "a client with a key of its own costs the reward")
	_, err = l.Accept()
	require.ErrorIs(t, err, net.ErrClosed)
}

func TestRequestsThatNeedNoKey(t *testing.T) {
	r := open(t)
	r.listen()
	for _, c := range []struct {
		name, method, path string
		status             int
	}{
		{"a check of the connection", http.MethodHead, "/api/hello", http.StatusOK},
		{"a WebSocket", http.MethodGet, "/v1/responses", http.StatusUpgradeRequired},
		{"but not the list of models", http.MethodGet, "/v1/models", http.StatusUnauthorized},
	} {
		t.Run(c.name, func(t *testing.T) {
			req, err := http.NewRequestWithContext(t.Context(), c.method, r.session.URL()+c.path, nil)
			require.NoError(t, err)
			req.Header.Set("Upgrade", "websocket")
			resp, err := http.DefaultClient.Do(req)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			require.Equal(t, c.status, resp.StatusCode)
		})
	}
}

func TestARequestAfterTheEndIsRefused(t *testing.T) {
	r := open(t)
	r.chat("a", user("hi"))
	r.end()
	for _, c := range []struct {
		name, path string
		status     int
	}{
		{"Chat Completions", chatPath, http.StatusForbidden},
		{"Messages", "/v1/messages", http.StatusForbidden},
		{"Responses", "/v1/responses", http.StatusBadRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, answer := post(t.Context(), r.session, c.path, body(user("late")))
			require.Equal(t, c.status, status)
			require.Contains(t, answer, "the rollout has ended")
		})
	}
}

func TestCountsOfTokensAreThoseOfThePolicy(t *testing.T) {
	r := open(t, setup{window: 600})
	request := bodyWithoutTools(user("hi"))
	_, counted := post(t.Context(), r.session, "/v1/messages/count_tokens", request)
	assert.Zero(t, r.session.Requests(), "a count is no request for a reply")
	r.willSay("abc")
	_, answer := post(t.Context(), r.session, "/v1/messages", request)
	assert.Equal(t, 1, r.session.Requests())
	promptTokens := len(scripted.Encode(r.prompt()))
	assert.EqualValues(t, promptTokens, gjson.Get(counted, "input_tokens").Int())
	assert.JSONEq(t, fmt.Sprintf(`{"input_tokens": %d, "output_tokens": 4}`, promptTokens), gjson.Get(answer, "usage").Raw)

	// A text far beyond the window is not tokenized. It is taken to have four bytes a token.
	_, counted = post(t.Context(), r.session, "/v1/messages/count_tokens", bodyWithoutTools(user(strings.Repeat("x", 40_000))))
	assert.EqualValues(t, 10_000, gjson.Get(counted, "input_tokens").Int())
}

func TestTheRolloutHasWhatRewardsRead(t *testing.T) {
	r := open(t)
	var steps []*rollout.Turn
	r.session = r.gateway.Open(t.Context(), r.model, agent.Expansion{
		Task: rollout.Task{ID: "task"}, Branch: "7", Step: func(turns []*rollout.Turn) { steps = append(steps, turns...) },
	})
	history := []obj{system("be kind"), user("1+1"), assistant("2"), user("2+2")}
	first := r.chat(call("{}")+call("{}"), history...)
	r.chat("4", append(history, first, result(first, 0, "x"), result(first, 1, "y"))...)
	f := r.end()

	assert.Equal(t, "7", f.Branch)
	assert.Equal(t, []rollout.Message{rollout.System("be kind"), rollout.User("1+1"), rollout.Assistant("2"), rollout.User("2+2")}, f.Seed,
		"a few-shot example is part of the prompt")
	assert.Equal(t, 8, f.Messages.Len())
	assert.Equal(t, "4", f.answer())
	turns := slices.Collect(f.Turns())
	require.Equal(t, turns, steps)
	assert.Equal(t, []int{5, 8}, []int{turns[0].Covers, turns[1].Covers})
	assert.Equal(t, []int{2, 0}, []int{turns[0].Transition.ToolCalls, turns[1].Transition.ToolCalls})
	for i, modelCall := range f.Messages.At(4).ToolCalls {
		assert.Equal(t, modelCall.ID, f.Messages.At(5+i).ToolCallID, "a result has the id that its call has for the model")
	}
	assert.Equal(t, map[string]int{"rows": 1, "turns.given": 1, "turns.same": 1, "tokens.trained": f.Generated()}, f.Counts)
}

// reservation is what a pool keeps for a conversation. It counts itself in open.
type reservation struct{ open *atomic.Int32 }

func (r reservation) End() { r.open.Add(-1) }

func TestConversationsKeepAndReleaseTheirReservations(t *testing.T) {
	// ask sends a request. It checks how many reservations were made so far, and how many of them are still kept.
	type ask func(text string, made, kept int32, messages ...obj) obj
	for _, c := range []struct {
		name string
		play func(ask)
	}{
		{"a caller keeps its own while a subagent works", func(ask ask) {
			main := ask(call("{}"), 1, 1, user("main"))
			sub := ask(call("{}"), 2, 2, user("sub"))
			ask("done", 2, 2, user("sub"), sub, result(sub, 0, "ok"))
			ask(call("{}"), 2, 1, user("main"), main, result(main, 0, "done"))
		}},
		{"a chat keeps its own between replies without calls", func(ask ask) {
			first := ask("a", 1, 1, user("chat"))
			ask("b", 1, 1, user("chat"), first, user("on"))
			ask("c", 2, 2, user("other"))
		}},
		{"a repeated request takes over that of the first one", func(ask ask) {
			ask(call("{}"), 1, 1, user("task"))
			ask(call("{}"), 1, 1, user("task"))
		}},
		{"a prompt that is too long releases it", func(ask ask) {
			first := ask(call("{}"), 1, 1, user("task"))
			ask("", 1, 0, user("task"), first, result(first, 0, strings.Repeat("x", 1000)))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{window: 1000})
			var made, kept atomic.Int32
			c.play(func(text string, wantMade, wantKept int32, messages ...obj) obj {
				r.willRun(func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
					if kvslot.Take(ctx) == nil {
						made.Add(1)
						kept.Add(1)
					}
					kvslot.Keep(ctx, reservation{&kept})
					return replyIDs(text), nil
				})
				_, answer := post(t.Context(), r.session, chatPath, body(messages...))
				require.Equal(t, wantMade, made.Load(), "made")
				require.Equal(t, wantKept, kept.Load(), "kept")
				return messageOf(answer)
			})
			r.end()
			require.Zero(t, kept.Load())
		})
	}
}

func TestManySessionsBesideAClientThatDoesNotRead(t *testing.T) {
	slowtest.Mark(t)
	r := open(t, setup{MaxTokens: 1 << 23, window: 1 << 23})
	r.listen()
	r.willSay(strings.Repeat("\x01", 2<<20)) // 12 MiB of JSON, which no socket buffers
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.gateway.url, "http://"))
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	const hi = `{"messages":[{"role":"user","content":"hi"}]}`
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nX-Api-Key: %s\r\nContent-Length: %d\r\n\r\n%s", chatPath, r.session.Key(), len(hi), hi)
	require.NoError(t, err)
	// The client reads the first byte of the answer, and no more.
	_, err = conn.Read(make([]byte, 1))
	require.NoError(t, err)

	r.willSay("a")
	var all sync.WaitGroup
	for i := range 200 {
		all.Go(func() {
			s := r.newSession(rollout.TaskID(fmt.Sprint(i)))
			postOverTCP(t.Context(), s.URL(), s.Key(), body(user("hi")))
			postOverTCP(t.Context(), s.URL(), s.Key(), body(user("hi"), assistant("a"), user("on")))
			state, err := s.Finish(rollout.StopAnswered, nil)
			assert.NoError(t, err)
			assert.Equal(t, map[string]int{"rows": 1, "turns.first": 1, "turns.same": 1, "tokens.trained": 4}, state.Counts)
		})
	}
	all.Wait()
	state, err := r.session.Finish(rollout.StopTimeLimit, nil)
	require.NoError(t, err)
	require.Equal(t, "undelivered", state.Last().Unused())
}

func TestAHugePromptIsRefused(t *testing.T) {
	slowtest.Mark(t)
	r := open(t)
	huge := slices.Concat([]byte(`{"messages":[{"role":"user","content":"`), bytes.Repeat([]byte("x"), 50<<20), []byte(`"}]}`))
	status, answer := post(t.Context(), r.session, chatPath, huge)
	require.Equal(t, http.StatusBadRequest, status)
	require.Contains(t, answer, "context_length_exceeded")
}
