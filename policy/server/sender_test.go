package server

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/scripted"
)

func TestSenderAbortsARequestThatRunsOutOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var abortBody []byte
		r := replicasAt(t, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path != "/abort_requests" {
				return hangs(r)
			}
			abortBody, _ = io.ReadAll(r.Body) // it is in memory
			return status(http.StatusOK)(r)
		}), "a")[0]
		s := r.probeResult.Load()
		s.Abort = "/abort_requests"
		sd := senderOf(t, fleetOf(nil))
		req := shortRequest()
		_, err := sd.send(t.Context(), r, s, req, time.Minute)
		require.Equal(t, policy.KindTimeout, kindOf(err))
		sd.aborter.awaitAll()
		require.Contains(t, string(abortBody), req.ID)
	})
}

func TestSenderGivesLongAndSlowRepliesMoreTime(t *testing.T) {
	sd := &sender{generateTimeout: time.Minute}
	assert.Equal(t, time.Minute, sd.timeLimit(&dialect.Request{Max: 1}))
	assert.Equal(t, 3*time.Minute, sd.timeLimit(&dialect.Request{Max: 3 * timeoutIDs}))
	sd.noteReplyTime(time.Hour)
	sd.noteReplyTime(time.Second)
	assert.Equal(t, 2*time.Hour, sd.timeLimit(&dialect.Request{Max: 1}))
	assert.Zero(t, new(sender).timeLimit(&dialect.Request{Max: 1}))
}

func TestAnOpenEndedReplyIsSampledInPartsWithTheTimeOfAShortOne(t *testing.T) {
	text := strings.Repeat("0123456789", 1000)
	s := newServer(t, answerOK)
	p := probed(t, s)
	p.served.common.Load().Window = 0
	before := len(s.requests())
	s.complete = func(w http.ResponseWriter, a *asked) { writeJSON(w, stoppingAnswer(a, text)) }
	sp := sampling(9000)
	sp.OpenEnded = true
	got, err := p.Generate(t.Context(), prompt(1), sp)
	require.NoError(t, err)
	assert.Equal(t, scripted.Encode(text[:9000]), got.Tokens)
	assert.Len(t, s.requests()[before:], 3)

	sd := &sender{generateTimeout: time.Minute}
	assert.Equal(t, time.Minute, sd.timeLimit(&dialect.Request{Max: 32 * timeoutIDs, Sampling: sp}))
}
