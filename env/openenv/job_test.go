package openenv_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/job"
)

// run plays a job with the embedded model on a server.
func run(t *testing.T, s *server, strategy string, concurrency int) job.Summary {
	if s.Server == nil {
		s.start(t)
	}
	plan, err := job.Parse(cmd.Builtin(), "job.yaml", fmt.Appendf(nil, `
env: {kind: openenv, url: "%s"}
policy: {kind: tinylm}
tasks: {count: 2}
search: {kind: %s}
agent: {max_steps: 4, max_tokens: 8}
run: {concurrency: %d}
`, s.URL, strategy, concurrency), nil)
	require.NoError(t, err)
	live, err := plan.Open(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, live.Close()) }()
	sum, err := live.Run(t.Context(), job.Options{Out: t.TempDir(), Warn: func(text string) { s.warnings += text + "\n" }})
	require.NoError(t, err)
	require.Zero(t, sum.Failed)
	return sum
}

// A server with two sessions serves any number of rollouts, also those that a tree search
// rebuilds while others hold their sessions.
func TestTreesOnFewSessions(t *testing.T) {
	s := &server{capacity: 2}
	many := run(t, s, "tree-grpo", 16)
	require.Equal(t, many.Verified.Digest, run(t, s, "tree-grpo", 1).Verified.Digest, "the digest depends on the concurrency")
}

func TestJobSurvivesAKilledServer(t *testing.T) {
	require.Equal(t, int64(1), run(t, &server{killed: 5}, "group", 4).Retries)
}

func TestJobWarnsOfTheFirstErrorThatTheModelReads(t *testing.T) {
	s := &server{action: `{"type":"object","properties":{"other":{"type":"string"}},"required":["other"]}`}
	run(t, s, "group, size: 2", 4)
	require.Equal(t, 1, strings.Count(s.warnings, "Field required"), s.warnings)
}
