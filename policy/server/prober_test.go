package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProberTakesTheNewestLabelAndTheSmallestWindow(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		machines.with("a", func(m *machine) { m.label = "v9" })
		machines.with("b", func(m *machine) { m.label = "v10" })
		pb := proberOf(t, f)
		for i, r := range f.all() {
			pb.cfg.MaxWindow = 1000 * (i + 1)
			require.NoError(t, pb.newProbe(r).run(t.Context()))
		}
		common, err := pb.commonCapabilities(f.all())
		require.NoError(t, err)
		require.Equal(t, "v10", common.Weights)
		require.Equal(t, 1000, common.Window)
	})
}

func TestProberLeavesNoResultAfterAFailure(t *testing.T) {
	onFarm(t, func(t *testing.T, _ *farm, f *fleet) {
		pb := proberOf(t, f)
		pb.cfg.Window = 5000
		r := f.all()[0]
		require.ErrorContains(t, pb.newProbe(r).run(t.Context()), "the server allows only 4096")
		require.Empty(t, r.probeResult.Load().Engine)
	})
}
