package tokenizer

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// unicodeRecording is what Hugging Face's tokenizers know about each character.
// Go's tables follow a later Unicode, so these tests fail when Go takes another one.
// testdata/make_unicode.py then makes the recording and the tables of differences again.
type unicodeRecording struct {
	Sets map[string][][2]rune // the ranges that a pattern matches
	NFC  map[string]string
}

func readUnicodeRecording(t *testing.T) unicodeRecording {
	t.Helper()
	file, err := os.Open("testdata/unicode.json.gz")
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	plain, err := gzip.NewReader(file)
	require.NoError(t, err)
	var recording unicodeRecording
	require.NoError(t, json.NewDecoder(plain).Decode(&recording))
	require.NotEmpty(t, recording.Sets)
	require.NotEmpty(t, recording.NFC)
	return recording
}

func (r unicodeRecording) set(patterns ...string) runeSet {
	var ranges []runeRange
	for _, pattern := range patterns {
		for _, ends := range r.Sets[pattern] {
			ranges = append(ranges, runeRange{ends[0], ends[1]})
		}
	}
	return newRuneSet(ranges...)
}

// assertSameCharacters leaves out the surrogates, which no text has.
func assertSameCharacters(t *testing.T, name string, want, got runeSet) {
	t.Helper()
	got = got.intersect(runeSet{{0xD800, 0xDFFF}}.negate())
	assert.Empty(t, want.intersect(got.negate()), "%s lacks these", name)
	assert.Empty(t, got.intersect(want.negate()), "%s must not have these", name)
}

func TestPatternsMatchTheCharactersThatHuggingFaceMatches(t *testing.T) {
	recording := readUnicodeRecording(t)
	for pattern := range recording.Sets {
		root, err := parsePattern(pattern)
		require.NoError(t, err)
		sets := root.sets(nil)
		require.Len(t, sets, 1, pattern)
		assertSameCharacters(t, pattern, recording.set(pattern), sets[0])
	}
}

func TestScannersClassifyCharactersAsHuggingFaceDoes(t *testing.T) {
	recording := readUnicodeRecording(t)
	for bit, patterns := range map[class][]string{
		letter: {`\p{L}`},
		number: {`\p{N}`},
		mark:   {`\p{M}`},
		space:  {`\s`},
		upper:  {`\p{Lu}`, `\p{Lt}`, `\p{Lm}`, `\p{Lo}`, `\p{M}`},
		lower:  {`\p{Ll}`, `\p{Lm}`, `\p{Lo}`, `\p{M}`},
		punct:  {`\p{P}`},
		symbol: {`\p{S}`},
	} {
		var ranges []runeRange
		all := theClasses()
		for r := range rune(0x110000) {
			if all.of(r)&bit != 0 {
				ranges = append(ranges, runeRange{r, r})
			}
		}
		assertSameCharacters(t, patterns[0], recording.set(patterns...), newRuneSet(ranges...))
	}
}

func TestNFCComposesAsHuggingFaceDoes(t *testing.T) {
	for text, want := range readUnicodeRecording(t).NFC {
		got, _ := nfc{}.normalize(text, nil)
		assert.Equal(t, want, got, "%+q", text)
	}
}
