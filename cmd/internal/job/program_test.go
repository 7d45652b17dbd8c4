package job

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAllProgramsOfAJobShareOneGateway(t *testing.T) {
	o := gatewayOnDemand{closers: &closers{}}
	first, err := o.open()
	require.NoError(t, err)
	second, err := o.open()
	require.NoError(t, err)
	require.Same(t, first, second)
	require.Len(t, o.closers.all, 1)
	require.NoError(t, o.closers.close())
}
