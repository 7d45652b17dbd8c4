package termtask

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The tests of this file read the output of real test runners, and the verdicts that the tasks' own harnesses
// gave for it. See testdata/README.md.

func recorded(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("testdata", "recorded", name))
	require.NoError(t, err)
	return string(text)
}

func recordedTable[T any](t *testing.T, name string) (table []T) {
	require.NoError(t, json.Unmarshal([]byte(recorded(t, name)), &table))
	require.NotEmpty(t, table)
	return table
}

func TestSummariesCountAsInTerminalBench(t *testing.T) {
	for _, c := range recordedTable[struct{ Name, Verdict, Output string }](t, "terminal-bench.json") {
		t.Run(c.Name, func(t *testing.T) {
			var want float64
			if c.Verdict == "resolved" {
				want = 1
			}
			score, reason := readSummary(c.Output)
			assert.Equal(t, want, score, c.Output)
			assert.Equal(t, c.Verdict == "parse error", reason != "", "the reason is %q", reason)
		})
	}
}

func TestRewardFilesCountAsInHarbor(t *testing.T) {
	for _, c := range recordedTable[struct {
		File, Content string
		Rewards       map[string]float64
	}](t, "harbor.json") {
		t.Run(c.File+" "+c.Content, func(t *testing.T) {
			var got Verdict
			require.NoError(t, got.setReward(harborLogs+"/"+c.File, []byte(c.Content), ""))
			if len(c.Rewards) == 0 {
				assert.Contains(t, got.Reason, "no finite number")
				assert.Zero(t, got.Score)
				return
			}
			want := Verdict{Score: c.Rewards["reward"]}
			if len(c.Rewards) == 1 {
				for _, only := range c.Rewards {
					want.Score = only
				}
			}
			if c.File == "reward.json" {
				want.Parts = c.Rewards
			}
			assert.Equal(t, want, got)
		})
	}
}
