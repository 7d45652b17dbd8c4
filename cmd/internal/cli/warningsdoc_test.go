package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
)

// endsWith compares the end of a page, after a mark, with what it must be, or writes it.
func endsWith(t *testing.T, page, mark, end string) {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	at := strings.LastIndex(string(text), mark)
	require.GreaterOrEqual(t, at, 0, "%s lacks %q", page, mark)
	current(t, page, []byte(string(text[:at])+mark+end))
}

// Its name lets `-run TestKeys -update` write all pages that are made from the source.
func TestKeysOfWarningsAreInTheManual(t *testing.T) {
	var list strings.Builder
	for _, e := range notice.Catalogue() {
		label := "Cause"
		if e.Stops {
			label = "Stops the job"
		}
		fmt.Fprintf(&list, "\n### `%s`\n\n**%s:** %s\n\n**Fix:** %s\n", e.Code, label, e.Cause, e.Cure)
	}
	endsWith(t, repository+"/docs/reference/warnings.md", ".ci/generate -->\n", list.String())
}

func TestHelpExplainsEachCode(t *testing.T) {
	_, topics, _ := focus(t, "help")
	for _, e := range notice.Catalogue() {
		code, out, _ := focus(t, "help", e.Code.String())
		assert.Equal(t, ExitDone, code)
		assert.Contains(t, out, e.Cause+"\nfix      "+e.Cure)
		assert.NotRegexp(t, fmt.Sprintf(`(?m)^  (reference/)?%s `, e.Code), topics, "the code would hide a page or a command")
	}
	code, _, errs := focus(t, "help", "reply-cot")
	assert.Equal(t, ExitRefused, code)
	assert.Contains(t, errs, "reply-cut")
}
