package rounding_test

import (
	"encoding/json"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/internal/rounding"
)

// measured is a line that bench/weights/measure.py has printed. The logprobs have the form in which runs store them.
type measured struct {
	Model, Variant string
	Prompt, Best   policy.Logprobs
}

func (m measured) isOriginal() bool {
	return m.Variant != "other model" && !strings.HasPrefix(m.Variant, "step")
}

func readMeasured(t *testing.T) (all []measured) {
	raw, err := os.ReadFile("testdata/measured.jsonl")
	require.NoError(t, err)
	for line := range strings.Lines(string(raw)) {
		var m measured
		require.NoError(t, json.Unmarshal([]byte(line), &m))
		all = append(all, m)
	}
	require.NotEmpty(t, all)
	return all
}

func meanOfAll(a, b policy.Logprobs) (mean float64) {
	for i := range a {
		mean += math.Abs(float64(a[i]-b[i])) / float64(len(a))
	}
	return mean
}

// With -v, this prints the figures of bench/weights/README.md.
func TestRealModels(t *testing.T) {
	all := readMeasured(t)
	for i, a := range all {
		for _, b := range all[i+1:] {
			if a.Model != b.Model || !a.isOriginal() {
				continue
			}
			pair := a.Model + ": " + a.Variant + ", " + b.Variant
			best := rounding.Distance(a.Best, b.Best)
			t.Logf("%s: mean of all %.3f, distance %.3f, of the best ids %.3f", pair, meanOfAll(a.Prompt, b.Prompt), rounding.Distance(a.Prompt, b.Prompt), best)
			changed := policy.Weights{Logprobs: a.Prompt}.Changed(policy.Weights{Logprobs: b.Prompt})
			switch {
			case b.isOriginal():
				assert.Empty(t, changed, pair)
				assert.Less(t, best, rounding.Limit, pair)
			case b.Variant == "other model":
				assert.Contains(t, changed, "not its weights", pair)
				assert.Greater(t, best, rounding.Limit, pair)
			}
		}
	}
}

func TestWhichTokensCount(t *testing.T) {
	sure, unsure := slices.Repeat([]float64{-0.1}, 60), slices.Repeat([]float64{-11}, 120)
	text := slices.Concat(sure, unsure)
	moved := func(logprobs []float64, n int, by float64) []float64 {
		out := slices.Clone(logprobs)
		for i := range n {
			out[i] += by
		}
		return out
	}
	for name, c := range map[string]struct {
		a, b []float64
		want float64
	}{
		"unlikely tokens do not count":            {text, slices.Concat(sure, moved(unsure, 120, 3)), 0},
		"three tokens with other experts":         {text, moved(text, 3, -9), 0.05},
		"tokens of which only one side is sure":   {text, moved(text, 30, -20), 0.5},
		"a random model, which is sure of no one": {unsure, moved(unsure, 120, 0.3), 0.3},
		"a server that cannot score":              {text, nil, 0},
	} {
		assert.InDelta(t, c.want, rounding.Distance(c.a, c.b), 1e-9, name)
		assert.InDelta(t, c.want, rounding.Distance(c.b, c.a), 1e-9, name)
	}
}
