package blame

import (
	"context"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestVerdicts(t *testing.T) {
	dial := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	assert.Empty(t, Of(Mark(Job, nil)))
	assert.Equal(t, Infrastructure, Of(dial), "nobody marked it")
	assert.Equal(t, Job, Of(fmt.Errorf("a: %w", Mark(Job, Mark(Gone, io.EOF)))), "the outermost mark counts")
	assert.Equal(t, Policy, Of(&rollout.Failure{Class: rollout.FailureTask}))
	assert.Equal(t, Gone, OfConnection(dial))
	assert.Equal(t, Infrastructure, OfConnection(&net.OpError{Op: "read", Err: syscall.ECONNRESET}))
	assert.Equal(t, Outage, Behind(dial))
	assert.Equal(t, Gone, Behind(Mark(Gone, dial)))
	assert.Equal(t, Infrastructure, Behind(io.EOF))
	for _, c := range []struct {
		status int
		want   Verdict
	}{{400, Refused}, {401, Job}, {403, Job}, {408, Infrastructure}, {429, Gone}, {500, Infrastructure}, {502, Gone}, {503, Gone}, {504, Infrastructure}, {402, Refused}, {529, Gone}} {
		t.Run(fmt.Sprint("status ", c.status), func(t *testing.T) { assert.Equal(t, c.want, OfStatus(c.status)) })
	}
	for _, v := range []Verdict{Policy, Infrastructure, Refused, Neighbour, Outage, Gone, Job} {
		f := Failure(v, "cause", io.EOF)
		assert.Equal(t, v, Of(f))
		assert.Equal(t, v == Policy, f.Class == rollout.FailureTask, v)
	}
}

func TestTexts(t *testing.T) {
	texts := Outages{AddText: "quota", RemoveText: "chosen.example"}
	for _, c := range []struct {
		text, action string
		want         Verdict
	}{
		{"ConnectionError('search')", "", Outage},
		{"All connection attempts failed", "", Outage},
		{"Connection error.", "", Outage},
		{"connect ECONNREFUSED 127.0.0.1:1", "", Outage},
		{"HTTPConnectionPool(host='search', port=80): Read timed out. (read timeout=0.5)", "", Outage},
		{"429 Client Error: Too Many Requests for url: http://search/", "", Outage},
		{"Server error '504 Gateway Timeout' for url 'http://search/'", "", Outage},
		{"peer closed connection without sending complete message body (received 1 bytes, expected 99)", "", Outage},
		{"IncompleteRead(1 bytes read, 98 more expected)", "", Outage},
		{"ReadTimeout('timed out')", "", Outage},
		{"Request timed out.", "", Outage},
		{"Upstream request timed out, please retry", "", Outage},
		{"Error code: 429 - {}", "", Outage},
		{"Error code: 503 - {}", "", Outage},
		{"Timeout on reading data from socket", "", Outage},
		{"Response payload is not completed", "", Outage},
		{"Error code: 404 - {}", "", Policy},
		{"no such city: Error code: 401 - no", "Error code: 401 - no", Policy},
		{"no such city: 529 Server Error: x", "529 Server Error: x", Policy},
		{"Error code: 400 - Your credit balance is too low", "", Job},
		{"your credit balance is 0, so you cannot buy that", "", Policy},
		{"timed out", "", Policy},
		{"404 Client Error: Not Found for url: http://search/", "", Policy},
		{"Command 'sh' timed out after 5 seconds", "", Policy},
		{"the thread timed out", "", Policy},
		{"the quota is spent", "", Outage},
		{"Cannot connect to host chosen.example", "", Policy},
		{"no train connection to Rome", "", Policy},
		{"no such city: Connection refused", "connection refused", Policy},
		{"[Errno 28] No space left on device", "", Outage},
		{`exec: "lean": executable file not found in $PATH`, "4", Job},
		{"Error: spawnSync lean ENOENT", "4", Job},
		{"Error: spawn sl ENOENT", "sl -l", Policy},
		{"Error: spawn ./a.out ENOENT", "4", Policy},
		{"No module named 'sympy'", "4", Job},
		{"No module named 'mpmath'", "import sympy", Policy},
	} {
		t.Run(c.text, func(t *testing.T) { assert.Equal(t, c.want, texts.OfText(c.text, Model{Said: c.action})) })
	}
	require.ErrorContains(t, CheckPatterns("", "("), "not_outage: ")
}

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &OutageWait{Limit: 15 * time.Minute}
		ctx, began := WithOutageWait(t.Context(), p), time.Now()
		gone := func() error { return Mark(Gone, io.EOF) }
		require.ErrorIs(t, Await(t.Context(), gone), io.EOF)
		require.ErrorIs(t, Await(ctx, func() error { return Mark(Outage, io.EOF) }), io.EOF)
		require.Zero(t, time.Since(began), "only a job waits, and only for a server that is gone")

		require.NoError(t, Await(ctx, func() error {
			if time.Since(began) < 2*time.Minute {
				return gone()
			}
			n, longest := p.Waiting()
			assert.Equal(t, 1, n)
			assert.Equal(t, began, longest.Since)
			return nil
		}))

		began = time.Now()
		require.ErrorIs(t, Await(ctx, func() error { return Await(ctx, gone) }), ErrStillGone)
		require.InDelta(t, p.Limit, time.Since(began), float64(5*time.Second), "nobody waits a second time")

		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		require.ErrorIs(t, Await(ctx, gone), context.DeadlineExceeded)
		n, _ := p.Waiting()
		require.Zero(t, n)
	})
}
