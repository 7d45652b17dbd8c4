package vllm_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/vllm"
)

// TestLive runs the suite with a real vLLM server that has the embedded model.
// cmd/internal/e2e/engines starts the server and sets FOCUS_VLLM_URL.
func TestLive(t *testing.T) {
	url := os.Getenv("FOCUS_VLLM_URL")
	if url == "" {
		t.Skip("FOCUS_VLLM_URL is not set; cmd/internal/e2e/engines sets it")
	}
	policytest.Run(t, func(t *testing.T) policy.Policy {
		c := vllm.Defaults()
		c.URL, c.Tokenizer = url, "../tinylm/model"
		p, err := vllm.Open(c)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, p.Close()) })
		require.NoError(t, p.Probe(t.Context()))
		return p
	})
}
