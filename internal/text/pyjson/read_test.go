package pyjson

import (
	"encoding/json"
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func read(t *testing.T, text string) []byte {
	t.Helper()
	got, err := ReadFile(fstest.MapFS{"config.json": {Data: []byte(text)}}, "config.json")
	require.NoError(t, err)
	return got
}

// json.loads of CPython 3.11 reads the first texts and refuses the others.
func TestReadFileTakesWhatPythonTakes(t *testing.T) {
	for _, text := range []string{`NaN`, `[0.0,Infinity]`, `{"a":-Infinity}`, "{\"a\\\\\": [\r\n\tNaN\r\n]}", `{"\"": NaN, "b": Infinity}`} {
		assert.True(t, json.Valid(read(t, text)), text)
	}
	for _, text := range []string{``, `[1Infinity]`, `[Infinity1]`, `[+Infinity]`, `[-NaN]`, `[nan]`, `[inf]`, `{NaN: 1}`, `[NaN NaN]`, `["NaN`, `["\`} {
		assert.False(t, json.Valid(read(t, text)), text)
	}
}

func TestReadFileKeepsStringsAndRefusesAValueThatIsNeeded(t *testing.T) {
	text := read(t, `{"limit": [0.0, Infinity], "NaN": "a \" NaN, -Infinity \\", "theta": NaN}`)
	var texts struct{ NaN string }
	require.NoError(t, json.Unmarshal(text, &texts))
	assert.Equal(t, `a " NaN, -Infinity \`, texts.NaN)
	var numbers struct {
		Theta *float64 `json:"theta"`
	}
	require.ErrorContains(t, json.Unmarshal(text, &numbers), "theta")

	_, err := ReadFile(fstest.MapFS{}, "config.json")
	require.ErrorIs(t, err, fs.ErrNotExist)
}

func FuzzStandardKeepsValidJSON(f *testing.F) {
	f.Add(`{"NaN": ["\\", "\" Infinity ", -1e5]}`)
	f.Fuzz(func(t *testing.T, text string) {
		got := standard([]byte(text))
		if json.Valid([]byte(text)) {
			require.Equal(t, text, string(got))
		}
	})
}
