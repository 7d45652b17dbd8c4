package job

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
)

func TestAgentStop(t *testing.T) {
	t.Run("ends each reply", func(t *testing.T) {
		l := open(t, scripted.Say("7</answer>more"), job, "tasks.count=1", "agent={stop: ['</answer>'], max_steps: 1, final_answer: false}")
		sum, err := l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
		require.NoError(t, err)
		require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
		require.Equal(t, 4*5, sum.Gateway["tokens.after_stop"], "four rollouts lose four letters and the stop id")
	})
	t.Run("refuses an empty string", func(t *testing.T) {
		_, err := Parse(registry(guess), "job.yaml", []byte(job), []string{"agent.stop=['']"})
		require.ErrorContains(t, err, "agent.stop: a stop string is empty")
	})
}
