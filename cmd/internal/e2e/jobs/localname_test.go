package jobs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/weightstest"
	"focus/policy/tinylm"
)

// localJob writes a job in which the local engine is both the policy and the teacher, under one of its names.
func localJob(t *testing.T, kind, teacher string) string {
	t.Helper()
	const text = "env: calculator\ntasks: {count: 2}\nsearch: {size: 2}\nagent: {max_tokens: 24, max_steps: 2}\n" +
		"credit: distill\npolicy: %[1]s\nteacher: {kind: %[1]s, model: %[2]s}\n"
	return jobFile(t, fmt.Sprintf(text, kind, teacher))
}

func TestBothNamesOfTheLocalEngineAreOneJob(t *testing.T) {
	t.Parallel()
	other := weightstest.Changed(t, tinylm.Bundled(), 101, 0)
	files := []string{localJob(t, "tinylm", other), localJob(t, "local", other)}
	want := ran(t, files[0], "--out", newDir(t)).Verified.Digest
	require.NotEmpty(t, want)
	for i, file := range files {
		renamed := files[1-i]
		dir := newDir(t)
		assert.Equal(t, want, ran(t, file, "--out", dir).Verified.Digest)
		assert.Equal(t, want, ran(t, renamed, "--out", dir, "--resume").Verified.Digest)

		reused := ran(t, renamed, "--out", newDir(t), "--reuse", dir)
		assert.Equal(t, want, reused.Verified.Digest)
		assert.Positive(t, reused.Replies.Reused)
		assert.Zero(t, reused.Replies.Asked)

		code, _, errs := focus(t, "run", renamed, "--out", dir, "--resume", "--set", "policy.window=512")
		assert.Equal(t, cmd.ExitRefused, code)
		assert.Contains(t, errs, "policy.window was not set")

		assert.Contains(t, allPrinted(t, "eval", file, "--model", other, "--count", "1", "--rollouts", "1"), other)
	}
}
