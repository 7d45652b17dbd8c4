package reward

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/turn/scoring"
	"focus/rollout"
)

func TestTheRewardOfAJudgeOnAScaleFromOneToFive(t *testing.T) {
	row := []byte(`{"level": 3}`)
	for _, c := range []struct {
		name, answer string
		row          []byte
		want         *float64
		mistake      string
	}{
		{"the lowest score", "Score: 1", row, new(0.0), ""},
		{"one between", "Score: 4", row, new(0.75), ""},
		{"the highest", "Score: 5", row, new(1.0), ""},
		{"a mistake gets its number among all agents", "Mistake turn: 1\nScore: 2", row, new(0.25), "3"},
		{"below the scale", "Score: 0", row, nil, ""},
		{"no score", "Well done.", row, nil, ""},
		{"the row lacks a column", "Score: 5", nil, nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintf(w, `{"choices": [{"message": {"content": %q}, "finish_reason": "stop"}]}`, c.answer)
			}))
			defer server.Close()
			r, err := Judge(t.Context(), JudgeConfig{
				URL: server.URL, Model: "m",
				Rubric: "Is it right?", Scale: []float64{1, 5}, Columns: []string{"level"},
			})
			require.NoError(t, err)
			got := r.Score(t.Context(), []Sample{{Task: rollout.Task{Row: c.row}, Turns: []int{0, 3}}})[0]
			require.NoError(t, r.Close())
			require.Equal(t, c.want, got.Value)
			assert.Equal(t, c.mistake, gjson.GetBytes(got.Extra, "mistake_turn").Raw)
			if c.want == nil {
				assert.Equal(t, rollout.FailureInfrastructure, got.Failure.Class, "on_error: zero must not apply")
			}
		})
	}
}

func TestAJudgeWithoutAValidScoreIsAskedAgain(t *testing.T) {
	for invalid, want := range map[int32]*float64{judgeTries - 1: new(0.5), judgeTries: nil} {
		var asked atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			answer := "Score: 3"
			if asked.Add(1) <= invalid {
				answer = "Well done."
			}
			_, _ = fmt.Fprintf(w, `{"choices": [{"message": {"content": %q}, "finish_reason": "stop"}]}`, answer)
		}))
		t.Cleanup(server.Close)
		r, err := Judge(t.Context(), JudgeConfig{URL: server.URL, Model: "m", Rubric: "Is it right?", Scale: []float64{1, 5}})
		require.NoError(t, err)
		asked.Store(0) // without the probe
		got := r.Score(t.Context(), []Sample{{}})[0]
		require.NoError(t, r.Close())
		assert.Equal(t, want, got.Value)
		assert.EqualValues(t, judgeTries, asked.Load())
		assert.True(t, want != nil || scoring.IsOfBuiltIn(got.Failure), "it must not stop the job")
	}
}
