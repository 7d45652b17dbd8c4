package job

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAWorkerReadsTheTextsOfTheOwner(t *testing.T) {
	l := open(t, guess, job, `name="a\u0085 \u007f\u009f\u2028\ufeff\uffff😀"`)
	a, err := l.assignment()
	require.NoError(t, err)
	p, err := a.plan(registry(guess), Place{})
	require.NoError(t, err)
	require.Equal(t, l.Plan.Config.Name, p.Config.Name)
}
