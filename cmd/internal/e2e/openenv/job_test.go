package openenv_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/cmd"
	"focus/internal/testkit/openenvtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// summary is the part of `focus run --json` that these tests read.
type summary struct {
	Failed, Retries int64
	Verified        struct{ Digest string }
}

// run plays a job with the embedded model on a server.
func run(t *testing.T, s *openenvtest.Server, strategy string, concurrency int) summary {
	if s.Server == nil {
		s.Start(t)
	}
	job := filepath.Join(t.TempDir(), "job.yaml")
	require.NoError(t, os.WriteFile(job, fmt.Appendf(nil, `
env: {kind: openenv, url: "%s"}
policy: {kind: tinylm}
tasks: {count: 2}
search: {kind: %s}
agent: {max_steps: 4, max_tokens: 8}
run: {concurrency: %d}
`, s.URL, strategy, concurrency), 0o600))
	var stdout, stderr bytes.Buffer
	status := cmd.Run(t.Context(), cmd.Builtin(), []string{"run", job, "--json", "--out", t.TempDir()}, &stdout, &stderr)
	require.Zero(t, status, stderr.String())
	s.Warnings += stderr.String()
	var sum summary
	require.NoError(t, json.Unmarshal(stdout.Bytes(), &sum))
	require.Zero(t, sum.Failed)
	require.NotEmpty(t, sum.Verified.Digest)
	return sum
}

// A server with two sessions serves any number of rollouts, also those that a tree search
// rebuilds while others hold their sessions.
func TestTreesOnFewSessions(t *testing.T) {
	s := &openenvtest.Server{Capacity: 2}
	many := run(t, s, "tree-grpo", 16)
	require.Equal(t, many.Verified.Digest, run(t, s, "tree-grpo", 1).Verified.Digest, "the digest depends on the concurrency")
}

func TestJobSurvivesAKilledServer(t *testing.T) {
	require.Equal(t, int64(1), run(t, &openenvtest.Server{Killed: 5}, "group", 4).Retries)
}

func TestJobWarnsOfTheFirstErrorThatTheModelReads(t *testing.T) {
	s := &openenvtest.Server{Action: `{"type":"object","properties":{"other":{"type":"string"}},"required":["other"]}`}
	run(t, s, "group, size: 2", 4)
	require.Equal(t, 1, strings.Count(s.Warnings, "Field required"), s.Warnings)
}
