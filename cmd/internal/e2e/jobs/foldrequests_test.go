package jobs

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The third observation does not fit into the request for notes beside the second.
func TestAShortenedRequestIsCounted(t *testing.T) {
	const step = `"x" * {1: 9, 2: 450_000, 3: 650_000}.get(self.n, 9), 0.0, self.n == 4`
	file := walkingJob(t, step, "context: {kind: summarize, trigger: {kind: turns, every: 3}}")
	now := ran(t, file, "--set=env={path: walk.py, limits: {result_bytes: 1000000}}", "--out", newDir(t))
	assert.Equal(t, 2, now.Folds.Shortened)
}

// Each rollout plans one summary, and ends before it is due. Only timing decides whether that summary is finished.
func TestUnusedSummariesAreCountedApart(t *testing.T) {
	const manager = "context: {kind: prefix_summary, window: 8000, reserve_tokens: 1000, keep_recent_tokens: 500, background_tokens: 4000}"
	out := newDir(t)
	sum := ran(t, walkingJob(t, `"x" * 1000, 0.0, self.n == 6`, manager), "--out", out)
	assert.Equal(t, 2, sum.UnusedSummaries.Finished+sum.UnusedSummaries.Cancelled)
	assert.EqualValues(t, sum.UnusedSummaries.Finished*(len("I go north.")+1), sum.UnusedSummaries.Tokens)
	stored := storedSummary(t, out)
	assert.EqualValues(t, sum.Tokens, stored.SampledTokens)
	assert.EqualValues(t, sum.UnusedSummaries.Tokens, stored.UnusedSummaryTokens)
}
