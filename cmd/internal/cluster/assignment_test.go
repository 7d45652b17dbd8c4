package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env/python"
)

func TestAWorkerReadsTheTextsOfTheOwner(t *testing.T) {
	l := must(plan(answer, `name="a\u0085 \u007f\u009f\u2028\ufeff\uffff😀"`).Open(t.Context()))
	defer func() { require.NoError(t, l.Close()) }()
	a := must(assignmentOf(l, python.Machine{}))
	require.Equal(t, l.Plan.Config.Name, must(a.plan(registry(answer), workerSetup{})).Config.Name)
}
