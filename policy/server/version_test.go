package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestVersionsFollowTheServers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		a, b := c.start("a", steady(), "default"), c.start("b", steady(), "default")
		p := c.policy("a b")
		time.AfterFunc(time.Second/2, func() { a.SetWeights("v1"); b.SetWeights("v1") })
		require.Equal(t, "a:fake b:fake", play(t.Context(), t, p, 8), "in doubt, the older")
		require.NotContains(t, play(t.Context(), t, p, 8), "fake")
		a.SetWeights("v2")
		p.SetVersion("v2")
		require.Equal(t, "a:v2", play(t.Context(), t, p, 8))
		require.Equal(t, "stale", p.Servers()[1].State)
		b.SetWeights("v2")
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:v2 b:v2", play(t.Context(), t, p, 8))
		for _, old := range []string{"default", "v1", "v0", "unknown"} {
			c.kill("b")
			time.Sleep(20 * time.Second)
			b = c.start("b", steady(), old)
			time.Sleep(20 * time.Second)
			require.Equal(t, "a:v2", play(t.Context(), t, p, 8))
		}
		a.SetWeights("v1") // the trainer goes back
		b.SetWeights("v1")
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:v1 b:v1", play(t.Context(), t, p, 8))
	})
}

func TestTheNewestWeightsWinAtTheStart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady(), "step-9")
		c.start("b", steady(), "step-10")
		c.start("c", steady(), "step-9")
		p := c.policy("a b c")
		require.Equal(t, "b:step-10", play(t.Context(), t, p, 8))
	})
}

func TestAnUpdateWithoutLabelsCanBeMissedToo(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		c.start("b", steady())
		p := c.policy("a b")
		c.kill("b")
		p.SetVersion("1")
		c.start("b", steady())
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:1", play(t.Context(), t, p, 8))
		p.SetVersion("2")
		require.Equal(t, "a:2 b:2", play(t.Context(), t, p, 8))
	})
}

func TestAnAdapterIsPartOfTheVersion(t *testing.T) {
	for _, tc := range []struct {
		label string
		want  string
	}{
		{"default", "lora"},
		{"v3", "v3+lora"},
	} {
		t.Run(tc.label, func(t *testing.T) {
			s := newServer(t, answerOK)
			s.models = `{"data":[{"id":"tiny","max_model_len":200},{"id":"lora","parent":"tiny","max_model_len":null}]}`
			s.routes["/weight_info"] = `{"weight_version":"` + tc.label + `"}`
			p := probed(t, s, func(c *Config) { c.Model = "lora" })
			got, err := p.Generate(t.Context(), prompt(1), sampling(4))
			require.NoError(t, err)
			require.EqualValues(t, tc.want, got.Versions[0].Version)
			require.Equal(t, "lora", s.last().Model)
			require.Equal(t, 200, p.Abilities().Window)
		})
	}
}

func TestAReplicaMissesAnUpdateWhileItIsNotListed(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady())
		c.start("b", steady())
		p := c.policy("a b")
		require.NoError(t, p.SetURLs([]string{"http://a"}))
		p.SetVersion("1")
		require.NoError(t, p.SetURLs([]string{"http://a", "http://b"}))
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:1", play(t.Context(), t, p, 8))
	})
}

func TestAStaleReplicaThatRepeatsItsLabelStaysStale(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady(), "v2")
		c.start("b", steady(), "unknown")
		p := c.policy("a b")
		b := p.fleet.all()[1]
		p.fleet.change(func(l *ledger) { l.observe(b, b.observed) }) // as for a server that names its weights only in replies
		require.Equal(t, "a:v2", play(t.Context(), t, p, 8))
	})
}

func TestAReplicaThatMissedAnUpdateCanComeBackWithItsName(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", steady(), "v1")
		c.start("b", steady(), "v1")
		p := c.policy("a b")
		require.NoError(t, p.SetURLs([]string{"http://a"}))
		a.SetWeights("v2")
		p.SetVersion("mine")
		c.hosts["b"].SetWeights("v2")
		require.NoError(t, p.SetURLs([]string{"http://a", "http://b"}))
		time.Sleep(20 * time.Second)
		require.Equal(t, "a:mine b:mine", play(t.Context(), t, p, 8))
	})
}
