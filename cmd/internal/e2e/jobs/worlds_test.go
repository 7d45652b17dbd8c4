package jobs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// Whole jobs run with the packages of .ci/pins/worlds.txt, also with tree search.
func TestWorlds(t *testing.T) {
	interpreter := os.Getenv("FOCUS_WORLDS_PYTHON")
	if interpreter == "" {
		t.Skip("FOCUS_WORLDS_PYTHON is not set to a Python with the packages of .ci/pins/worlds.txt")
	}
	rows := filepath.Join(t.TempDir(), "rows.jsonl")
	require.NoError(t, os.WriteFile(rows, []byte(`{"prompt":"What is 2 + 2?","answer":"4","data_source":"openai/gsm8k","env_class":"gsm8k","reward_spec":{"ground_truth":"4"},"start":0}
{"prompt":"What is 2 + 3?","answer":"5","data_source":"openai/gsm8k","env_class":"gsm8k","reward_spec":{"ground_truth":"5"},"start":0}
`), 0o600))
	const group, tree = "{kind: group, size: 3}", "{kind: puct, budget: {leaves: 4}}"
	for _, tc := range []struct{ name, job string }{
		{"verl", "tasks: " + rows + "\nreward: {kind: python, path: verl.utils.reward_score.gsm8k}"},
		{"trl", "tasks: " + rows + "\nreward: {kind: python, path: trl.rewards.format_rewards, compares: false}"},
		{"reasoning-gym", "tasks: {count: 2}\nenv: {kind: python, path: reasoning_gym, name: chain_sum, args: {size: 4, seed: 1}}"},
		{"textarena", "tasks: {count: 2}\nenv: {kind: python, path: textarena, name: GuessTheNumber-v0}"},
		{"skyrl-gym", "tasks: " + rows + "\nenv: {kind: python, path: skyrl_gym}"},
		{"skyrl-gym, several turns", "tasks: " + rows + "\nenv: {kind: python, path: " + repository + "/env/python/testdata/real/echo.py, name: Counting}"},
		{"gymnasium", "tasks: {count: 2}\nenv: {kind: python, path: " + repository + "/env/python/testdata/real/echo.py, name: Letters}"},
		{"verifiers", "tasks: {count: 2}\nenv: {kind: python, path: " + repository + "/env/python/testdata/real/sums.py}"},
	} {
		for _, search := range slowtest.Sample([]string{tree}, []string{group, tree}) {
			t.Run(tc.name+" "+search, func(t *testing.T) {
				sum := ran(t, jobFile(t, tc.job+"\npolicy: tinylm\nagent: {max_steps: 3, max_tokens: 64}\nsearch: "+search+"\npython: {workers: 1, interpreter: "+interpreter+"}\n"),
					"--out", newDir(t))
				require.Positive(t, sum.Scored)
				require.Empty(t, sum.Failures)
			})
		}
	}
}

// Twenty data sets of reasoning-gym play. The embedded model does not know them, and the code
// that scores some of them raises errors on nonsense.
func TestWorldsOfReasoningGym(t *testing.T) {
	interpreter := os.Getenv("FOCUS_WORLDS_PYTHON")
	if interpreter == "" {
		t.Skip("FOCUS_WORLDS_PYTHON is not set to a Python with the packages of .ci/pins/worlds.txt")
	}
	all := []string{
		"basic_arithmetic", "chain_sum", "leg_counting", "gcd", "lcm", "prime_factorization", "spell_backward", "letter_counting", "number_sorting", "word_sorting",
		"countdown", "sudoku", "maze", "tower_of_hanoi", "knights_knaves", "syllogism", "family_relationships", "calendar_arithmetic", "base_conversion", "rearc",
	}
	for _, name := range slowtest.Sample([]string{"prime_factorization", "sudoku", "rearc"}, all) {
		t.Run(name, func(t *testing.T) {
			sum := ran(t, jobFile(t, "tasks: {count: 2}\nenv: {kind: python, path: reasoning_gym, name: "+name+", on_error: zero}\npolicy: tinylm\nagent: {max_tokens: 12}\npython: {workers: 1, interpreter: "+interpreter+"}\n"),
				"--out", newDir(t))
			require.Equal(t, sum.Finished, sum.Scored)
		})
	}
}
