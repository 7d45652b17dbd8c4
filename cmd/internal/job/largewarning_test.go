package job

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/dataset"
	"focus/rollout"
)

func TestCopiesWarning(t *testing.T) {
	for name, c := range map[string]struct {
		rows, columns, bytes, tokens int
		warns                        bool
	}{
		"a document":               {rows: 12, columns: 1, bytes: 100_000, tokens: 100, warns: true},
		"just below 1 MiB":         {rows: 11, columns: 1, bytes: 100_000, tokens: 100},
		"tokens are more":          {rows: 12, columns: 1, bytes: 100_000, tokens: 6000},
		"the key would not help":   {rows: 50, columns: 20, bytes: 4000, tokens: 100},
		"one row repeats nothing":  {rows: 1, columns: 1, bytes: 2 << 20, tokens: 100},
		"all rollouts have failed": {},
	} {
		row := &dataset.Sample{TokenIDs: make([]rollout.TokenID, c.tokens)}
		meta := `{"n":0`
		for i := range c.columns {
			meta += `,"` + string(rune('A'+i)) + `":"` + strings.Repeat("x", c.bytes) + `"`
		}
		row.Info.Task.Meta = []byte(meta + "}")
		warning := new(Plan).copiesWarning(slices.Repeat([]*dataset.Sample{row}, c.rows))
		assert.Equal(t, c.warns, strings.Contains(warning, "output.large_columns: once"), name)
	}
}
