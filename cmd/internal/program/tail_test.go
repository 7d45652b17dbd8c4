package program

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestALongOutputKeepsItsEndAndNoPartOfASecret(t *testing.T) {
	const key = "KKKKKKKKKKKKKKKKKKKKKKKKKKKKKKK"
	for _, c := range []struct{ name, line string }{{"text", "né\n"}, {"secrets", key + "\n"}} {
		t.Run(c.name, func(t *testing.T) {
			var out tail
			_, err := out.Write([]byte(strings.Repeat(c.line, 4*maxOutput/len(c.line)) + "42\xff\n"))
			require.NoError(t, err)
			text := out.Text(func(text string) string { return strings.ReplaceAll(text, key, "***") })
			assert.LessOrEqual(t, len(text), maxOutput)
			assert.True(t, strings.HasSuffix(text, "42\uFFFD\n") && utf8.ValidString(text))
			assert.False(t, strings.Contains(text, "K"))
		})
	}
}
