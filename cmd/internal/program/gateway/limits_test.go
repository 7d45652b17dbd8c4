package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestABudgetEndsTheSession(t *testing.T) {
	for _, c := range []struct {
		config agent.Config
		want   rollout.StopReason
	}{
		{agent.Config{MaxSteps: 2}, rollout.StopMaxSteps},
		{agent.Config{MaxRolloutTokens: 5}, rollout.StopMaxTokens},
	} {
		t.Run(string(c.want), func(t *testing.T) {
			r := open(t, setup{Config: c.config})
			// The replies have four ids and one id.
			first := r.chat("abc", user("hi"))
			second := r.chat("", user("hi"), first, user("on"))
			r.ask("", body(user("hi"), first, user("on")), retry...)
			status, _ := post(t.Context(), r.session, chatPath, body(user("hi"), first, user("on"), second, user("on")))
			require.Equal(t, http.StatusForbidden, status)
			<-r.session.Done()
			f := r.endWith(rollout.StopProgramFailed, &rollout.Failure{Cause: "exit"})
			assert.Equal(t, c.want, f.Reason())
			assert.Nil(t, f.Failure, "the crash is only an effect of the limit")
			assert.Equal(t, []row{mainRow(2)}, f.rows())
		})
	}
}

func TestParallelRequestsShareABudget(t *testing.T) {
	t.Run("a request over the limit of turns lets the running one end", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t, setup{MaxSteps: 1})
			first := r.start(body(user("one")))
			second := r.send(body(user("two")))
			third := r.send(body(user("three")))
			synctest.Wait()
			require.Equal(t, "a", first.reply("a")["content"])
			require.Equal(t, http.StatusForbidden, second.status())
			require.Equal(t, http.StatusForbidden, third.status())
			require.Equal(t, []row{mainRow(1)}, r.end().rows())
		})
	})
	t.Run("a request gets the tokens that the running one has left", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t, setup{MaxTokens: 10, MaxRolloutTokens: 15})
			first := r.start(body(user("one")))
			r.willSay("far more than ten ids")
			second := r.send(body(user("two")))
			synctest.Wait()
			require.EqualValues(t, 1, r.policy.Calls(), "the second request waits")
			first.reply("1234567")
			require.Equal(t, http.StatusOK, second.status())
			require.Equal(t, 15, r.end().Generated())
		})
	})
	t.Run("requests that fit do not wait", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t, setup{MaxTokens: 10, MaxRolloutTokens: 22})
			r.chat("a", user("before"))
			first := r.start(body(user("one")))
			second := r.start(body(user("two")))
			first.reply("a")
			second.reply("b")
			r.end()
		})
	})
}

func TestTheLimitThatFocusHasToldAProgramCutsNoReply(t *testing.T) {
	for limit, want := range map[int]string{3: "a long answer", 4: "a lo"} {
		r := open(t, setup{})
		r.session.IgnoreLimit(3)
		r.willSay("a long answer")
		request := body(user("hi"))
		request["max_tokens"] = limit
		_, answer := post(t.Context(), r.session, chatPath, request)
		assert.Equal(t, want, gjson.Get(answer, "choices.0.message.content").Str)
		r.end()
	}
}

func TestAPromptThatIsTooLong(t *testing.T) {
	long := []obj{user(strings.Repeat("x", 700))}
	for _, c := range []struct {
		name, path string
		setup      setup
		// want is what programs search the error for.
		want string
	}{
		{"Chat Completions", chatPath, setup{}, "maximum context length"},
		{"Messages", "/v1/messages", setup{}, "prompt is too long: "},
		{"Responses", "/v1/responses", setup{}, "context_length_exceeded"},
		{"only the server knows the window", chatPath, setup{abilities: func(a *policy.Abilities) { a.Window = 0 }}, "context_length_exceeded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.setup.window = 600
			r := open(t, c.setup)
			r.chat("a", user("hi"))
			request := obj{"messages": long}
			if c.path == "/v1/responses" {
				request = obj{"input": long}
			}
			status, answer := post(t.Context(), r.session, c.path, request)
			require.Equal(t, http.StatusBadRequest, status)
			require.Contains(t, answer, c.want)
			var tokens, window int
			_, err := fmt.Sscanf(gjson.Get(answer, "error.message").Str, "prompt is too long: %d tokens > %d", &tokens, &window)
			require.NoError(t, err)
			require.Greater(t, tokens, max(window, 700))
			f := r.end()
			require.Equal(t, []row{mainRow(1)}, f.rows())
			require.Equal(t, rollout.StopContextFull, f.Reason())
			require.Equal(t, 1, f.Counts["refused.context_full"])
		})
	}
}

func TestTheStopReasonAfterAPromptThatWasTooLong(t *testing.T) {
	crash := &rollout.Failure{Class: rollout.FailureTask, Cause: "exit"}
	for _, c := range []struct {
		name        string
		goesOn      bool
		programStop rollout.StopReason
		want        rollout.StopReason
		wantCause   string
	}{
		{"the program crashes", false, rollout.StopProgramFailed, rollout.StopContextFull, "context_full"},
		{"the program runs until its time is up", false, rollout.StopTimeLimit, rollout.StopTimeLimit, "exit"},
		{"the program gets another reply, and then crashes", true, rollout.StopProgramFailed, rollout.StopProgramFailed, "exit"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{window: 600})
			r.chat("a", user("hi"))
			post(t.Context(), r.session, chatPath, body(user(strings.Repeat("x", 700))))
			if c.goesOn {
				r.chat("b", user("short"))
			}
			f := r.endWith(c.programStop, crash)
			assert.Equal(t, c.want, f.Reason())
			assert.Equal(t, c.wantCause, f.Failure.Cause)
		})
	}
}

func TestACutAnswerMakesTheRolloutTruncated(t *testing.T) {
	r := open(t, setup{MaxTokens: 3})
	r.willSay("a long answer")
	_, answer := post(t.Context(), r.session, chatPath, body(user("hi")))
	assert.Equal(t, "length", gjson.Get(answer, "choices.0.finish_reason").Str)
	f := r.end()
	assert.True(t, f.Truncated)
	assert.Equal(t, rollout.StopMaxTokens, f.Reason())
}

func TestARolloutWithoutATrainedTurnHasNoReward(t *testing.T) {
	crash := &rollout.Failure{Class: rollout.FailureTask, Cause: "exit"}
	for _, c := range []struct {
		name    string
		play    func(*rig)
		failure *rollout.Failure
		cause   string
	}{
		{"the program asks nothing", func(*rig) {}, nil, "no_turn"},
		{"the program crashes at its start", func(*rig) {}, crash, "exit"},
		{"its only reply never arrives", func(r *rig) { r.askAndLose("a", body(user("hi"))) }, nil, "no_turn"},
		{"its first prompt is too long", func(r *rig) {
			post(r.Context(), r.session, chatPath, body(user(strings.Repeat("x", 700))))
		}, crash, "context_full"},
		{"its first request is malformed", func(r *rig) { post(r.Context(), r.session, chatPath, []byte("{")) }, crash, facts.RefusedRequest},
		{"the template refuses its first prompt", func(r *rig) {
			status, _ := post(r.Context(), r.session, chatPath, body(user("refuse me")))
			assert.Equal(r, http.StatusBadRequest, status)
		}, crash, facts.RefusedRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{window: 600, templateRefuses: func(m []rollout.Message) bool { return m[0].Content == "refuse me" }})
			c.play(r)
			s, err := r.session.Finish(rollout.StopAnswered, c.failure)
			require.NoError(t, err)
			assert.Equal(t, rollout.StopFailed, s.Reason())
			assert.Equal(t, rollout.FailureInfrastructure, s.Failure.Class)
			assert.Equal(t, c.cause, s.Failure.Cause)
		})
	}
}

func TestAnOutageIsWaitedForAndALossIsNoReward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t)
		ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Minute})
		r.session = r.gateway.Open(ctx, r.model, agent.Expansion{Task: rollout.Task{ID: "t"}})
		lost := errors.New("lost, with a secret")
		errorOfCall := []error{blame.Mark(blame.Gone, lost), nil, lost}
		r.willRun(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			return replyIDs("a"), errorOfCall[c.N]
		})
		status, _ := post(t.Context(), r.session, chatPath, body(user("hi")))
		require.Equal(t, http.StatusOK, status)
		status, answer := post(t.Context(), r.session, chatPath, body(user("ho")))
		require.Equal(t, http.StatusInternalServerError, status)
		require.NotContains(t, answer, "secret")
		s, err := r.session.Finish(rollout.StopProgramFailed, nil)
		require.ErrorIs(t, err, lost)
		require.Equal(t, 1, s.Len())
		require.False(t, s.Done())
	})
}

func TestAPanicIsNoReward(t *testing.T) {
	r := open(t)
	r.chat("a", user("hi"))
	r.willRun(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { panic("a bug") })
	status, _ := post(t.Context(), r.session, chatPath, body(user("ho")))
	require.Equal(t, http.StatusInternalServerError, status)
	s, err := r.session.Finish(rollout.StopProgramFailed, nil)
	require.ErrorContains(t, err, "a bug")
	require.False(t, s.Done())
}

func TestAStoppedJobIsNoReward(t *testing.T) {
	r := open(t)
	ctx, stopJob := context.WithCancel(t.Context())
	r.session = r.gateway.Open(ctx, r.model, agent.Expansion{Task: rollout.Task{ID: "t"}})
	r.chat("a", user("hi"))
	stopJob()
	status, _ := post(t.Context(), r.session, chatPath, body(user("ho")))
	require.Equal(t, http.StatusForbidden, status)
	s, err := r.session.Finish(rollout.StopProgramFailed, nil)
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, s.Done())
}

func TestToolsWithoutAParserAreTheFaultOfTheJob(t *testing.T) {
	r := open(t)
	noParser := errors.New("no parser")
	r.model.toolAgent, r.model.toolAgentErr = nil, noParser
	r.ask("a", bodyWithoutTools(user("hi")))
	post(t.Context(), r.session, chatPath, body(user("hi")))
	_, err := r.session.Finish(rollout.StopProgramFailed, nil)
	require.ErrorIs(t, err, noParser)
}

func TestWaitedCountsParallelGenerationsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t)
		first := r.start(body(user("one")))
		time.Sleep(time.Second)
		second := r.start(body(user("two")))
		time.Sleep(2 * time.Second)
		first.reply("a")
		time.Sleep(4 * time.Second)
		second.reply("b")
		time.Sleep(time.Hour)
		require.Equal(t, 7*time.Second, r.session.Waited())

		third := r.start(body(user("three")))
		time.Sleep(time.Second)
		require.Equal(t, 8*time.Second, r.session.Waited())
		third.reply("c")
		require.Equal(t, 8*time.Second, r.session.Waited())
		r.end()
	})
}

func TestTooManyMessages(t *testing.T) {
	r := open(t)
	request := `{"messages":[` + strings.Join(slices.Repeat([]string{`{"role":"user"}`}, MaxMessages+1), ",") + `]}`
	status, _ := post(t.Context(), r.session, chatPath, []byte(request))
	require.Equal(t, http.StatusRequestEntityTooLarge, status)
}

func TestEachSequenceOfAProgramHasItsOwnResponseLimit(t *testing.T) {
	r := open(t, setup{MaxResponseTokens: 100})
	long := strings.Repeat("x", 200)
	first := r.chat("abc", user("hi"))
	status, answer := post(t.Context(), r.session, chatPath, body(user("hi"), first, user(long)))
	require.Equal(t, http.StatusBadRequest, status)
	require.Contains(t, answer, "maximum context length", "the program can compact")
	r.chat(long, user("hi"), first, user("on"))
	r.chat(long, user("another conversation"))

	regions := rollout.Regions(r.end().Turns())
	require.Len(t, regions, 2)
	for _, region := range regions {
		assert.Equal(t, 100, region.Tokens().Len()-region.Turns[0].PrefixLen)
	}
}
