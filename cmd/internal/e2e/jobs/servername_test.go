package jobs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBothNamesOfAServerAreOneJob(t *testing.T) {
	t.Parallel()
	const text = "env: calculator\ntasks: {count: 2}\nsearch: {size: 2}\nagent: {max_tokens: 24, max_steps: 2}\ncredit: distill\n" +
		"policy: {kind: %[1]s, urls: [%[2]q], tokenizer: %[3]q}\nteacher: {kind: %[1]s, url: %[2]q, tokenizer: %[3]q}\n"
	url := served(t)
	files := []string{jobFile(t, fmt.Sprintf(text, "vllm", url, modelDir)), jobFile(t, fmt.Sprintf(text, "server", url, modelDir))}
	var digests []string
	for i, file := range files {
		renamed := files[1-i]
		dir := newDir(t)
		want := ran(t, file, "--out", dir).Verified.Digest
		require.NotEmpty(t, want)
		digests = append(digests, want)
		assert.Equal(t, want, ran(t, renamed, "--out", dir, "--resume").Verified.Digest)

		reused := ran(t, renamed, "--out", newDir(t), "--reuse", dir)
		assert.Equal(t, want, reused.Verified.Digest)
		assert.Positive(t, reused.Replies.Reused)
		assert.Zero(t, reused.Replies.Asked)
	}
	assert.Equal(t, digests[0], digests[1])
}
