package tinylm

import (
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"math"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// goldenCase is what transformers computes in float32 for one prompt; see examples/tinylm/golden.py.
type goldenCase struct {
	IDs    []int32   `json:"ids"`
	Last   []float32 `json:"last"`   // logits after the last id
	Scores []float32 `json:"scores"` // logprob of each id except the first
}

func readGolden(t *testing.T, name string) []goldenCase {
	t.Helper()
	f, err := os.Open("testdata/" + name)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	var g struct{ Cases []goldenCase }
	require.NoError(t, json.NewDecoder(z).Decode(&g))
	require.Len(t, g.Cases, 10)
	return g.Cases
}

// logits computes ids in one pass and returns the logits of each position.
func (m *Model) logits(ids []int32) [][]float32 {
	var s scratch
	var kv kvCache
	m.forward(&s, []span{{seq: &kv, ids: ids}})
	rows := make([]row, len(ids))
	for i := range rows {
		rows[i] = row{&kv, i}
	}
	flat := m.predict(&s, rows)
	out := make([][]float32, len(ids))
	for i := range out {
		out[i] = flat[i*stride(m.Vocab):][:m.Vocab]
	}
	return out
}

func checkGolden(t *testing.T, m *Model, name string) {
	worst := 0.0
	for i, c := range readGolden(t, name) {
		logits := m.logits(c.IDs)
		last := logits[len(logits)-1]
		for id, want := range c.Last {
			worst = max(worst, math.Abs(float64(last[id]-want)))
			require.InDelta(t, want, last[id], 1e-3, "case %d, %d ids: logit of id %d", i, len(c.IDs), id)
		}
		for j, want := range c.Scores {
			require.InDelta(t, want, (&sampler{}).logprob(logits[j], c.IDs[j+1]), 1e-4, "case %d: score of id %d", i, j+1)
		}
	}
	t.Logf("largest difference of a logit from transformers': %.2g", worst)
}

func TestLogitsOfLlamaCheckpointAgreeWithTransformers(t *testing.T) {
	m, err := Load("testdata/llama")
	require.NoError(t, err)
	require.Equal(t, []int32{1, 2}, m.EOS)
	checkGolden(t, m, "logits-llama.json.gz")
}

// TestResultsAreTheSameOnEveryMachine compares ids and logprobs with a stored hash, bit for bit. CI also runs it on
// another architecture.
func TestResultsAreTheSameOnEveryMachine(t *testing.T) {
	m, err := loadFS(Bundled())
	require.NoError(t, err)
	e := startEngine(t, m, Options{})
	hash := sha256.New()
	for i, c := range readGolden(t, "logits-bundled.json.gz") {
		sampling := sampling{Temperature: 0.8 + 0.1*float64(i%3), Seed: uint64(i)}
		if i%4 == 3 {
			sampling.TopP, sampling.TopK, sampling.MinP = 0.95, 40, 0.001
		}
		res := do(t, e, request{IDs: c.IDs[:min(len(c.IDs), 60)], MaxTokens: 16, Sampling: sampling, Mode: logprobMode(i % 2), Score: true})
		_, _ = io.WriteString(hash, fingerprint(res)) // writing to a hash never fails
	}
	require.Equal(t, "3530fe91f56582a73177516f0b72b919172d018a8240884afd64d43b5c912410", hex.EncodeToString(hash.Sum(nil)))
}
