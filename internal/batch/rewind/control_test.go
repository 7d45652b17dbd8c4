package rewind

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
)

func TestAnEarlierQuestionShowsWhoIsAtFault(t *testing.T) {
	for _, c := range []struct {
		name   string
		status int
		// fails says whether the nth request after the first answer fails. own says that it is about the second rollout.
		fails func(n int, own bool) bool
		cause string
		want  blame.Verdict
	}{
		{"a content filter", http.StatusBadRequest, func(_ int, own bool) bool { return own }, JudgeFailed, ""},
		{"a rollout that crashes it", http.StatusInternalServerError, func(_ int, own bool) bool { return own }, JudgeFailed, blame.Infrastructure},
		{"the model is gone", http.StatusNotFound, func(int, bool) bool { return true }, JudgeFailed, blame.Gone},
		{"it refuses all", http.StatusBadRequest, func(int, bool) bool { return true }, JudgeFailed, blame.Gone},
		{"it fails on all", http.StatusInternalServerError, func(int, bool) bool { return true }, JudgeFailed, blame.Gone},
		{"it is back at once", http.StatusNotFound, func(n int, _ bool) bool { return n == 1 }, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := &api{}
			a.answer = func(material string) (int, string) {
				if n := len(a.requests) - 1; n > 0 && c.fails(n, strings.Contains(material, "SECOND")) {
					return c.status, `{"error": {"message": "no"}}`
				}
				return namesTurnOne(material)
			}
			j := a.judge(t, JudgeConfig{})
			require.Empty(t, j.Find(t.Context(), Case{State: ofProgram("FIRST")}, nil).Cause)
			got := j.Find(t.Context(), Case{State: ofProgram("SECOND")}, nil)
			require.Equal(t, c.cause, got.Cause)
			require.Equal(t, c.want, blame.Of(got.Err))
		})
	}
}
