package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/rollout"
)

// sendAdapter replaces the adapter of these hosts in a pause, and returns the error of naming it.
func (f *farm) sendAdapter(p *Policy, hosts, name string, version rollout.PolicyVersion) (err error) {
	f.paused(p, version, func() {
		f.with(hosts, func(m *machine) { m.adapter = name })
		err = p.Abilities().Backend.SetAdapter(name)
	})
	return err
}

func TestOnlyTheLastNamedAdapterSamples(t *testing.T) {
	eachProver(t, func(t *testing.T, f *farm) {
		p := f.trained("a b", "0")
		require.NoError(t, f.sendAdapter(p, "a b", "one", "1"))
		require.Equal(t, "a:1+one=one b:1+one=one", f.truth(p))
		require.NoError(t, f.sendAdapter(p, "a b", "two", "2"))
		f.paused(p, "", func() {})
		time.Sleep(time.Minute)
		require.Equal(t, "a:2+two=two b:2+two=two", f.truth(p), "after health checks")

		require.NoError(t, f.sendAdapter(p, "a", "three", "3"))
		require.Equal(t, "a:3+three=three", f.truth(p), "b still has the former adapter")
		f.with("a", (*machine).restart)
		require.Empty(t, f.truth(p))
		time.Sleep(time.Minute)
		require.Empty(t, f.truth(p), "a probe must not take the only model of a")
	})
}

func TestServersWorkAgainAfterAWrongAdapter(t *testing.T) {
	for name, want := range map[string]string{"absent": `does not have model "absent"`, "fake": "is its base model"} {
		t.Run(name, func(t *testing.T) {
			eachProver(t, func(t *testing.T, f *farm) {
				p := f.trained("a b", "0")
				require.ErrorContains(t, f.sendAdapter(p, "", name, "1"), want)
				time.Sleep(time.Minute)
				require.Empty(t, f.truth(p))
				require.NoError(t, f.sendAdapter(p, "a b", "one", "1"))
				time.Sleep(time.Minute)
				require.Equal(t, "a:1+one=one b:1+one=one", f.truth(p))
			})
		})
	}
}

func TestAWorkerFollowsTheAdapterOfItsOwner(t *testing.T) {
	eachProver(t, func(t *testing.T, f *farm) {
		owner := f.trained("a", "0")
		worker := f.policy("a")
		worker.tracker.inherit(owner.lineage())
		f.paused(worker, "", func() {
			require.NoError(t, f.sendAdapter(owner, "a", "one", "1"))
			worker.tracker.inherit(owner.lineage())
		})
		require.Equal(t, "a:1+one=one", f.truth(worker))
	})
}

func TestOnlyVLLMTakesANamedAdapter(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", fake.Config{SGLang: true})
		require.ErrorContains(t, c.policy("a").Abilities().Backend.SetAdapter("one"), "only on vLLM")
	})
}
