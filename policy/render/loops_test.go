package render_test

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/goldens"
	"focus/internal/turn/repetition"
)

// This test of package repetition is here, because these tests have loaded a real tokenizer already.
func TestRealTextsHaveNoLoopOfTheAdvisedSize(t *testing.T) {
	tok := golden(t, "qwen3")
	loops := func(text string) bool {
		return len(text) >= repetition.Advised && repetition.End(tok.Encode(nil, text), repetition.Advised) > 0
	}
	assert.True(t, loops("So x = 3. "+strings.Repeat("Wait, let me check that again. ", 500)))

	assert.False(t, loops(strings.Repeat("            ["+strings.Repeat("0, ", 29)+"0],\n", 30)), "the largest grid of ARC, empty")
	var table strings.Builder
	for row := range 2000 {
		fmt.Fprintf(&table, "| %d | none | 0.0 | 0.0 |\n", row)
	}
	assert.False(t, loops(table.String()), "a table whose rows differ only in their numbers")

	for _, name := range []string{"tasks/math_cot", "tasks/math500", "code/humaneval-replies", "code/stdin-replies", "code/swe"} {
		f, err := os.Open(goldens.Path(t, name+".jsonl.gz"))
		require.NoError(t, err)
		z, err := gzip.NewReader(f)
		require.NoError(t, err)
		for rows := json.NewDecoder(z); rows.More(); {
			var row any
			require.NoError(t, rows.Decode(&row))
			assert.False(t, loops(fmt.Sprint(row)), "%s at byte %d", name, rows.InputOffset())
		}
		require.NoError(t, f.Close())
	}
}
