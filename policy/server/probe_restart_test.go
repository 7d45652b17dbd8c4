package server

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/policy"
	"focus/policy/scripted"
)

// atEachRequest probes a machine once for each request of a probe. before is called with every request, and its n is 0
// at the chosen one. The probe must find the same as on a machine that is left alone, or no server.
func atEachRequest(t *testing.T, prepare func(*machine), before func(m *machine, n int)) {
	for _, b := range []prover{
		{"a label", build{labels: true}},
		{"all", build{labels: true, spans: true, metrics: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFarm(t, b.build, "a")
			requests := 0
			passed := 0
			f.before = func(*machine, string) { requests++ }
			want := f.policy("a").Capabilities()
			require.NotEmpty(t, want.Loaded.Logprobs)
			for at := range requests {
				f, n := newFarm(t, b.build, "a"), -at
				f.with("a", prepare)
				f.before = func(m *machine, _ string) { before(m, n); n++ }
				cfg := Defaults()
				cfg.URL = "http://a"
				p, err := newOver(f, cfg, scripted.NewChat())
				require.NoError(t, err)
				err = p.Probe(t.Context())
				require.NoError(t, p.Close())
				if err == nil {
					require.Equal(t, want, p.Capabilities(), "%s, request %d", b.name, at)
					passed++
				} else {
					require.ErrorIs(t, err, policy.ErrNoServer, "%s, request %d", b.name, at)
				}
			}
			require.Greater(t, passed, requests/2)
		})
	}
}

func TestARestartUnderTheProbeMixesNoWeights(t *testing.T) {
	var first *fake.Server
	atEachRequest(t, func(m *machine) {
		trained, err := fake.New(fake.Config{EOS: scripted.IMEnd, Generate: map[bool]string{true: "ids"}[m.spans], Seed: 7})
		require.NoError(t, err)
		first = m.engine
		m.engine = trained
		m.label = "default~AAAAAAAAAAAA~trained"
	}, func(m *machine, n int) {
		if n == 0 {
			m.engine = first
			m.restart()
		}
	})
}

func TestALostConnectionUnderTheProbeHidesNoRoute(t *testing.T) {
	atEachRequest(t, func(*machine) {}, func(m *machine, n int) { m.cut = n == 0 })
}
