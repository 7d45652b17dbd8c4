package method

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
)

func newDecisionLog(t testing.TB) *replies.Log {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	return log
}

func TestTheDecisionsOfAManagerComeFromTheLog(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const source = `
async def compact(c):
    note(c.turn, len(c.messages))
    c.state = [*c.state, os.urandom(4).hex()]
    if c.turn == 2:
        return c.seed + [user(c.state), user(await c.ask([user(%s)]))]`
	m := b.load(t, fmt.Sprintf(source, `"<ü>?"`))
	r := reading{log: newDecisionLog(t)}
	first := briefRows(r.play(t, m))
	assert.Equal(t, "0 2; 1 4; 2 6; 3 6", b.noted(t))
	assert.Equal(t, first, briefRows(r.play(t, m)))
	assert.Empty(t, b.noted(t))

	r.notes = "OTHER"
	assert.Contains(t, briefRows(r.play(t, m)), "] OTHER c", "a logged result holds only for the notes that it was made from")
	assert.Equal(t, "2 6; 3 6", b.noted(t))
	r.replies = []string{readPage("x"), "done"}
	r.play(t, m)
	assert.Equal(t, "1 4", b.noted(t), "another conversation of the same length")

	r.replies = nil
	m = b.load(t, fmt.Sprintf(source, `c.state[-1] + "?"`))
	r.play(t, m)
	assert.Equal(t, "0 2; 1 4; 2 6; 3 6", b.noted(t), "other code")
	r.notes = "THIRD"
	_, err := r.try(t, m)
	require.ErrorIs(t, err, errDiverged, "the new run of the function has asked another question than the one that was answered")
	assert.Contains(t, briefRows(r.play(t, m)), "] THIRD c")
}

func TestAManagerAsksAnotherModel(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	var asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "page-b") {
			asked.Add(1)
		}
		_, _ = fmt.Fprintf(w, `{"data": [{"id": "big"}], "choices": [{"finish_reason": "stop", "message": {"role": "assistant", "content": "<think>hm</think> theirs-%d"}}]}`, asked.Load())
	}))
	defer server.Close()
	m, err := b.tryLoad(t, `
trigger = Turns(2)
async def compact(c, name):
    return c.seed + [user(await c.ask(c.messages + [user("Notes?")], model=name))]`,
		ManagerConfig{Args: map[string]any{"name": "writer"}, Models: map[string]chatapi.Config{"writer": {URL: server.URL, Model: "big"}}})
	require.NoError(t, err)
	require.NoError(t, rehearseManager(t, m))
	r := reading{log: newDecisionLog(t)}
	for range 2 {
		s := r.play(t, m)
		assert.Equal(t, "SEED a page-a b | SEED theirs-1 c page-c done", briefRows(s))
		assert.Equal(t, 4, s.Steps())
	}
}

func TestAnotherModelIsProbedBeforeItIsAsked(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	var status atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
		_, _ = io.WriteString(w, `{"data": [{"id": "big"}], "choices": [{"finish_reason": "stop", "message": {"role": "assistant", "content": "theirs"}}]}`)
	}))
	defer server.Close()
	m, err := b.tryLoad(t, "\ntrigger = Turns(3)\nasync def compact(c):\n    return [user(await c.ask(c.seed, model='writer'))]",
		ManagerConfig{Models: map[string]chatapi.Config{"writer": {URL: server.URL, Retries: -1}}})
	require.NoError(t, err)
	status.Store(http.StatusUnauthorized)
	require.ErrorContains(t, rehearseManager(t, m), "models.writer: url: ")
	b.job.Reuses = true
	require.NoError(t, rehearseManager(t, m), "the other run may have all answers")

	// A wrong key stops the job. For any other failure of the probe it waits, because no rollout has caused that.
	for code, want := range map[int64]blame.Verdict{http.StatusUnauthorized: blame.Job, http.StatusInternalServerError: blame.Gone, http.StatusBadRequest: blame.Gone} {
		status.Store(code)
		_, err := reading{}.try(t, m)
		require.ErrorContains(t, err, ".py:4: c.ask: models.writer: ")
		assert.Equal(t, want, blame.Of(err), "status %d", code)
	}
	status.Store(http.StatusOK)
	assert.Equal(t, "SEED a page-a b page-b c | theirs done", briefRows(reading{}.play(t, m)))
}
