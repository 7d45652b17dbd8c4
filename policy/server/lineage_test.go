package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestALatePolicyGivesNoWorkToARestartedServer(t *testing.T) {
	for _, first := range []string{"default", "start"} {
		inCluster(t, func(t *testing.T, c *cluster) {
			a := c.start("a", steady(), first)
			owner := c.policy("a")
			a.SetWeights("v1")
			owner.SetVersion("mine")
			c.kill("a")
			time.Sleep(20 * time.Second)
			a = c.start("a", steady(), first)
			late := c.policy("a")
			late.tracker.inherit(owner.lineage())
			time.Sleep(20 * time.Second)
			require.Equal(t, "stale", late.Servers()[0].State)
			a.SetWeights("v1")
			time.Sleep(20 * time.Second)
			require.Equal(t, "a:mine", play(t.Context(), t, late, 8))
		})
	}
}

func TestALatePolicyKnowsWeightsWithoutLabels(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		c.start("b", steady())
		owner := c.policy("a b")
		c.kill("b")
		owner.SetVersion("1")
		c.start("b", steady())
		late, l := c.policy("a b"), owner.lineage()
		late.tracker.inherit(l)
		require.Equal(t, "a:1", play(t.Context(), t, late, 8))
	})
}

func TestALatePolicyTakesWeightsThatCameMeanwhile(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", steady(), "v1")
		l := c.policy("a", func(c *Config) { c.Version = "mine" }).lineage()
		a.SetWeights("v2")
		late := c.policy("a", func(c *Config) { c.Version = "mine" })
		late.tracker.inherit(l)
		require.Equal(t, "a:v2", play(t.Context(), t, late, 8))
	})
}

func TestALatePolicyKnowsWhoMissedAnUpdateThatKeptTheLabel(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady(), "3")
		c.start("b", steady(), "3")
		owner := c.policy("a b")
		c.kill("b")
		owner.SetVersion("4")
		late := c.policy("a b")
		late.tracker.inherit(owner.lineage())
		c.start("b", steady(), "3")
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:4", play(t.Context(), t, late, 8))
	})
}

func TestALatePolicyUsesAnOlderServerUnderItsOwnLabel(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady(), "9")
		c.start("b", steady(), "7")
		for _, name := range []string{"", "7"} {
			late := c.policy("b")
			late.tracker.inherit(c.policy("a", func(c *Config) { c.Version = name }).lineage())
			require.Equal(t, "b:7", play(t.Context(), t, late, 8))
		}
	})
}
