package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/batch/rewind"
	"focus/search/credit"
)

func TestAJobHasOneJudge(t *testing.T) {
	var c rewind.JudgeConfig
	c.URL = "http://127.0.0.1:1" // the judge is never asked
	j := mistakeJudge{closers: &closers{}}
	require.NoError(t, j.use("search.judge", c))
	require.ErrorContains(t, j.use("credit.judge", c), "the job has one in search.judge")
	require.Len(t, j.closers.all, 1, "the job closes its judge")
	require.NoError(t, j.closers.close())
}

func TestWithoutAJudgeSomeSourceMustNameMistakes(t *testing.T) {
	p := parsed(t)
	sources := sourcesOf(p)
	a := &Algorithm{Estimate: Estimator{Method: credit.Mistake{}}}
	var j mistakeJudge
	require.NoError(t, j.open(t.Context(), p, sources, a))
	sources[0].Env = stubEnv{can: env.Abilities{NoMistakeTurn: true}}
	require.ErrorContains(t, j.open(t.Context(), p, sources, a), "add credit.judge")
}
