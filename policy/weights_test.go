package policy

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOtherWeightsUnderTheSameName(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	scores := func(n int, noise float64) Logprobs {
		text := rand.New(rand.NewPCG(3, 4))
		out := make(Logprobs, n)
		for i := range out {
			out[i] = float32(-10*text.Float64() + noise*r.NormFloat64())
		}
		return out
	}
	for name, c := range map[string]struct {
		old, now Weights
		want     string
	}{
		"nothing is known":               {},
		"the same":                       {Weights{Root: "a", Logprobs: scores(100, 0)}, Weights{Root: "a", Logprobs: scores(100, 0)}, ""},
		"rounding":                       {Weights{Root: "a", Logprobs: scores(100, 0.03)}, Weights{Root: "a", Logprobs: scores(100, 0.03)}, ""},
		"another model":                  {Weights{Root: "a", Logprobs: scores(100, 0)}, Weights{Root: "a", Logprobs: scores(100, 1)}, "not its weights"},
		"too few ids to say it":          {Weights{Root: "a", Logprobs: scores(9, 0)}, Weights{Root: "a", Logprobs: scores(9, 1)}, ""},
		"another folder":                 {Weights{Root: "step-1", Logprobs: scores(100, 0)}, Weights{Root: "step-2", Logprobs: scores(100, 0)}, "step-2 instead of step-1"},
		"a server that cannot score now": {Weights{Root: "a", Logprobs: scores(100, 0)}, Weights{Root: "a", Logprobs: nil}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b, err := json.Marshal(c.old)
			require.NoError(t, err)
			var read Weights
			require.NoError(t, json.Unmarshal(b, &read))
			if got := read.Changed(c.now); c.want == "" {
				require.Empty(t, got)
			} else {
				require.Contains(t, got, c.want)
			}
		})
	}
}
