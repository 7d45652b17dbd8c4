package tinylm

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestMath(t *testing.T) {
	factor := slowtest.Size(t, 1.0037, 1.00037)
	for x := 1e-9; x < 1e6; x *= factor {
		sin, cos := sincos(x)
		require.InDelta(t, math.Sin(x), sin, 3e-16, "sin %g", x)
		require.InDelta(t, math.Cos(x), cos, 3e-16, "cos %g", x)
		require.InDelta(t, math.Log(x), ln(x), 4e-15, "ln %g", x)
		require.InEpsilon(t, math.Exp(-ln(x)), exp(-ln(x)), 1e-15, "exp %g", -ln(x))
	}
	require.Zero(t, ln(1))
	require.Equal(t, 1.0, exp(0))
}
