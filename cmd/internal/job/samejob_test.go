package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/config"
)

// --reuse lets the reward change, but the default length of a reply can change with it.
func TestAnotherRewardCanChangeTheLimitOfAReply(t *testing.T) {
	r := registry(guess)
	type keys struct {
		URL string `yaml:"url"`
	}
	built := 0
	for kind, tokens := range map[string]int{"long": 2000, "short": 0, "brief": 0} {
		config.Register(&r.Rewards, kind, "", func(Deps, keys) (Reward, error) {
			built++
			return Reward{MaxTokens: tokens}, nil
		})
	}
	changes := func(t *testing.T, was, now string) []string {
		run, err := Parse(r, "job.yaml", []byte(job), []string{"reward=" + was})
		require.NoError(t, err)
		p, err := Parse(r, "job.yaml", []byte(job), []string{"reward=" + now})
		require.NoError(t, err)
		return p.changesSince(run.JSON, p.Sources(), afterReplies.MatchString)
	}
	t.Run("another default", func(t *testing.T) {
		require.Equal(t, []string{"agent.max_tokens was 2000 and is now not set"}, changes(t, "long", "short"))
	})
	t.Run("the same default", func(t *testing.T) {
		require.Empty(t, changes(t, "brief", "short"))
	})
	t.Run("the same kind is not built", func(t *testing.T) {
		before := built
		require.Empty(t, changes(t, "{kind: long, url: a}", "{kind: long, url: b}"))
		require.Equal(t, before, built)
	})
}

// Release 0.8.0 has stored 1 for 1.0, and a time with each date. Its trainings go on in their folders.
func TestArgsAsAnEarlierReleaseStoredThemAreTheSameJob(t *testing.T) {
	r := registry(guess)
	type keys struct {
		Args map[string]any `yaml:"args"`
	}
	config.Register(&r.Rewards, "own", "", func(Deps, keys) (Reward, error) { return Reward{}, nil })
	with := func(args string) *Plan {
		p, err := Parse(r, "job.yaml", []byte(job), []string{"reward={kind: own, args: " + args + "}"})
		require.NoError(t, err)
		return p
	}
	stored := with(`{scale: 1, day: "2024-01-01T00:00:00Z", times: ["2024-01-02T10:30:00Z"]}`).JSON
	changes := func(p *Plan) []string { return p.changesSince(stored, p.Sources(), p.MayChange) }
	require.Empty(t, changes(with("{scale: 1.0, day: 2024-01-01, times: [2024-01-02 10:30:00]}")))
	require.Len(t, changes(with("{scale: 1.0, day: 2024-01-03, times: [2024-01-02 10:30:00]}")), 1)
}
