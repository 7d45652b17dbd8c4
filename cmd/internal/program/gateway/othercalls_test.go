package gateway

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/client/chatapi"
	"focus/rollout"
)

// fakeTimeline is a clock without turns. If it has a parent's answer, it gives that to each request.
type fakeTimeline struct {
	clock         int
	parentsAnswer *chatapi.RawAnswer
}

func (f *fakeTimeline) placeOtherRequest(request *OtherRecord, _ []byte) (int, error) {
	f.clock++
	request.Asked = f.clock
	if f.parentsAnswer == nil {
		return 0, nil
	}
	request.Answer = *f.parentsAnswer
	return f.placeOtherAnswer(), nil
}

func (f *fakeTimeline) placeOtherAnswer() int {
	f.clock++
	return f.clock
}

// otherCallsOf returns the part for a job in which the name judge means a server in memory.
func otherCallsOf(t *testing.T, turns timeline) (*otherCalls, *otherServer) {
	m := modelSaying(t, "", agent.Config{}, Rules{Models: map[string]NamedModel{"judge": {Kind: "openai", URL: "http://127.0.0.1:1"}}})
	server := &otherServer{status: http.StatusOK}
	m.others["judge"].client.Over(server)
	counts := newCounter()
	return newOtherCalls(m, rootExpansion(), newLifecycle(t.Context(), counts), counts, new(waitTime), turns, make(chan struct{}, 1)), server
}

// serveName hands the part a request for a model name, and reports whether the part has answered it.
func serveName(o *otherCalls, w http.ResponseWriter, name string) bool {
	r := httptest.NewRequest(http.MethodPost, chatPath, strings.NewReader(`{"model": "`+name+`"}`))
	return o.serve(w, r, wire.RouteOf(r))
}

func TestOtherCallsAsksAgainUnlessARequestIsARetry(t *testing.T) {
	o, server := otherCallsOf(t, &fakeTimeline{})
	require.False(t, serveName(o, httptest.NewRecorder(), "policy"))
	require.True(t, serveName(o, brokenConnection{httptest.NewRecorder(), 0}, "judge"))
	for _, want := range []string{"answer 1", "answer 2"} {
		w := httptest.NewRecorder()
		require.True(t, serveName(o, w, "judge"))
		require.Equal(t, want, messageOf(w.Body.String())["content"])
	}
	calls := o.finish(rollout.StopAnswered)
	require.Equal(t, []int{1, 2, 3, 4}, []int{calls[0].Asked, calls[0].answeredAt, calls[1].Asked, calls[1].answeredAt})
	require.Len(t, server.got, 2)
	require.Equal(t, []string{"judge"}, o.names())
	require.Equal(t, map[string]int{"models.judge": 2, "retries": 1}, o.counts.snapshot())
	require.NoError(t, o.life.stopCauses().err)
	require.False(t, serveName(o, httptest.NewRecorder(), "judge"), "the part is finished")
}

func TestOtherCallsFailsTheSessionIfTheProgramMissedAnAnswer(t *testing.T) {
	o, _ := otherCallsOf(t, &fakeTimeline{})
	serveName(o, brokenConnection{httptest.NewRecorder(), 0}, "judge")
	o.finish(rollout.StopAnswered)
	require.ErrorContains(t, o.life.stopCauses().err, "did not wait for the answer")
}

// A function may still ask its judge after a limit. Without the answer, its reward says nothing about the policy.
func TestOtherCallsFailsTheSessionIfTheProgramMissedAnAnswerAfterALimit(t *testing.T) {
	o, _ := otherCallsOf(t, &fakeTimeline{})
	o.life.stopAt(rollout.StopMaxSteps)
	serveName(o, brokenConnection{httptest.NewRecorder(), 0}, "judge")
	o.finish(rollout.StopAnswered)
	require.ErrorContains(t, o.life.stopCauses().err, "did not wait for the answer")
}

func TestOtherCallsAsksNoServerInAReplay(t *testing.T) {
	o, server := otherCallsOf(t, &fakeTimeline{parentsAnswer: &chatapi.RawAnswer{Status: http.StatusOK, Body: []byte("recorded")}})
	w := httptest.NewRecorder()
	serveName(o, w, "judge")
	o.finish(rollout.StopAnswered)
	require.Equal(t, "recorded", w.Body.String())
	require.Empty(t, server.got)
	require.Empty(t, o.counts.snapshot())
}
