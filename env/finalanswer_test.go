package env

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAToolEnvSaysWhetherItReadsTheFinalAnswer(t *testing.T) {
	reply := func(context.Context, Call[int], string) (Effect[int], error) { return Effect[int]{}, nil }
	for name, c := range map[string]struct {
		config  ToolConfig[int]
		ignores bool
	}{
		"only plain tools": {config: ToolConfig[int]{Tools: []Tool[int]{{}}}, ignores: true},
		"a final tool":     {config: ToolConfig[int]{Tools: []Tool[int]{{}, {Final: true}}}},
		"an answer":        {config: ToolConfig[int]{Tools: []Tool[int]{{}}, Answer: func(int, string) float64 { return 1 }}},
		"moves":            {config: ToolConfig[int]{Tools: []Tool[int]{{}}, Reply: reply}},
		"nothing":          {},
	} {
		e := &ToolEnv[int]{cfg: c.config}
		assert.Equal(t, c.ignores, e.Abilities().IgnoresFinalAnswer, name)
	}
}
