package replies

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALogInMemoryKeepsItsEntriesAndWritesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	l := InMemory()
	answers := l.Answers(t.Context(), "task", "0")
	// The second answer is long enough that another log would write its buffer to the file.
	all := map[string]string{"first": "yes", "second": strings.Repeat("x", flushBytes), "third": "no"}
	for question, answer := range all {
		answers.Put(answers.QuestionKey("", question), answer)
	}
	for question, want := range all {
		var got string
		require.True(t, answers.Get(answers.QuestionKey("", question), &got), question)
		require.Equal(t, want, got)
	}
	require.NoError(t, l.Close())
	files, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, files)
}
