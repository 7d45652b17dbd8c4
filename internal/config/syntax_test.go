package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSyntaxErrorsSayWhatToDo(t *testing.T) {
	for text, want := range map[string]string{
		"```yaml\nseed: 1\n```":      "line 1 is a Markdown fence",
		"name:\u00a0a\nseed: 1":      "line 1 has a no-break space",
		"seed: 1\nname: caf\xe9 au":  "line 2 is not UTF-8",
		"system: End with Answer: N": "single quotes",
	} {
		_, err := Parse("job.yaml", []byte(text))
		require.ErrorContains(t, err, want)
	}
}

func TestATextThatACommentCutsGetsAWarning(t *testing.T) {
	for value, want := range map[string]int{
		"Answer after #### please": 1, "Take door #2": 1,
		"'Answer after #### please'": 0, "Be brief # or not": 0, "brief #or not": 0, "|\n    Answer after ####": 0,
	} {
		d, err := Parse("job.yaml", []byte("tasks:\n  system: "+value+"\n"))
		require.NoError(t, err)
		require.Len(t, d.CutTexts(), want, value)
	}
}
