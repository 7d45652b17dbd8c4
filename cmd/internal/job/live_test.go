package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/config"
	"focus/policy/scripted"
	"focus/search/credit"
)

func TestAJobTellsItsModelWhoOwnsTheWeights(t *testing.T) {
	modelOf := func(p *Plan) *OpenModel {
		l, _ := p.newLive(t.Context())
		require.NoError(t, l.Close())
		return l.Model
	}
	require.Equal(t, &OpenModel{}, modelOf(parsed(t)))

	training := parsed(t)
	training.Mode = Trainer{}
	require.Equal(t, &OpenModel{driven: true}, modelOf(training))

	evaluation := parsed(t)
	evaluation.Policy = scripted.New(guess)
	require.Equal(t, &OpenModel{borrowed: true}, modelOf(evaluation))
}

func TestAJobTellsItsTeachersThatItDistills(t *testing.T) {
	r := registry(guess)
	config.Register(&r.Estimators, "distill", "", func(Deps, none) (Estimator, error) {
		plain := EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseGRPO}, Options: credit.DefaultOptions()}, nil)
		return Distilling(plain, Distill{Weight: 1}), nil
	})
	p, err := Parse(r, "job.yaml", []byte(job), []string{"credit=distill"})
	require.NoError(t, err)
	_, err = p.Open(t.Context())
	require.ErrorIs(t, err, errNoTeacher)
}
