package pyjson

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// recording is what json.dumps of CPython 3.11.7 wrote. testdata/record.py makes it.
type recording struct {
	// Texts that can have single surrogates are in hex.
	Strings   []struct{ Name, Hex, UnicodeHex, ASCII string }
	Floats    []struct{ Bits, Repr, Dumps string }
	Documents []struct{ Name, Text, Unicode, CompactASCII string }
	Indents   []struct{ Unit, Dumps string }
}

func readRecording(t *testing.T) (r recording) {
	text, err := os.ReadFile("testdata/dumps.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &r))
	for _, cases := range []int{len(r.Strings), len(r.Floats), len(r.Documents), len(r.Indents)} {
		require.Positive(t, cases)
	}
	return r
}

func fromHex(t *testing.T, text string) string {
	b, err := hex.DecodeString(text)
	require.NoError(t, err)
	return string(b)
}

func rewrite(f Format, text string) (string, error) {
	out, err := f.Append(nil, json.NewDecoder(strings.NewReader(text)))
	return string(out), err
}

func TestStringsAreThoseOfPython(t *testing.T) {
	for _, c := range readRecording(t).Strings {
		t.Run(c.Name, func(t *testing.T) {
			text := fromHex(t, c.Hex)
			for charset, dumps := range []string{Unicode: fromHex(t, c.UnicodeHex), ASCII: c.ASCII} {
				// Bytes are read in groups of eight, so each character is tried at each place of a group.
				for shift := range 9 {
					padding := strings.Repeat("x", shift)
					in := padding + text + padding
					want := `"` + padding + dumps[1:len(dumps)-1] + padding + `"`
					assert.Equal(t, want, string(AppendString(nil, in, Charset(charset))))
					assert.Equal(t, want != `"`+in+`"`, NeedsEscape(in, Charset(charset)), "%q", in)
				}
			}
		})
	}
}

// Python has no such strings. A reader of task files needs the bytes to report them.
func TestBytesThatAreNotUTF8(t *testing.T) {
	assert.Equal(t, "\"a\xff\xed\xa0\"", string(AppendString(nil, "a\xff\xed\xa0", Unicode)))
	assert.Equal(t, `"a\ufffd\ufffd\ufffd"`, string(AppendString(nil, "a\xff\xed\xa0", ASCII)))
}

func TestFloatsAreThoseOfPython(t *testing.T) {
	for _, c := range readRecording(t).Floats {
		t.Run(c.Repr, func(t *testing.T) {
			bits, err := strconv.ParseUint(c.Bits, 16, 64)
			require.NoError(t, err)
			assert.Equal(t, c.Repr, FloatRepr(math.Float64frombits(bits)))
			assert.Equal(t, c.Dumps, Float(math.Float64frombits(bits)))
		})
	}
}

func TestDocumentsAreThoseOfPython(t *testing.T) {
	for _, c := range readRecording(t).Documents {
		t.Run(c.Name, func(t *testing.T) {
			got, err := rewrite(Format{}, c.Text)
			require.NoError(t, err)
			assert.Equal(t, c.Unicode, got)
			got, err = rewrite(Format{Charset: ASCII, Compact: true}, c.Text)
			require.NoError(t, err)
			assert.Equal(t, c.CompactASCII, got)
		})
	}
}

func TestIndentationIsThatOfPython(t *testing.T) {
	for _, c := range readRecording(t).Indents {
		t.Run(strconv.Quote(c.Unit), func(t *testing.T) {
			in := Indenter{Unit: c.Unit}
			got := "[" + string(in.Open())
			got += "1" + IndentedItemSeparator + string(in.Next())
			got += "{" + string(in.Open())
			got += `"a"` + KeySeparator + "2" + string(in.Close())
			got += "}" + IndentedItemSeparator + string(in.Next())
			got += "3" + string(in.Close()) + "]"
			assert.Equal(t, c.Dumps, got)
		})
	}
}

func TestKeepValuesChangesOnlySpacesAndEscapes(t *testing.T) {
	got, err := rewrite(Format{KeepValues: true}, `{"a":1e3,"b":-0,"a":"\u0041"}`)
	require.NoError(t, err)
	assert.Equal(t, `{"a": 1e3, "b": -0, "a": "A"}`, got)
}

func TestMaxDepthCountsListsAndObjects(t *testing.T) {
	_, err := rewrite(Format{MaxDepth: 2}, `[{"a":1}]`)
	require.NoError(t, err)
	_, err = rewrite(Format{MaxDepth: 2}, `[{"a":[1]}]`)
	require.ErrorContains(t, err, "nested deeper than 2")
}

func TestTextThatIsNotJSONIsRefused(t *testing.T) {
	for _, text := range []string{``, `{`, `[1`, `[1,]`, `[1}`, `{"a" 1}`, `{"a":1,}`, `{1:2}`, `]`, `nul`} {
		t.Run(text, func(t *testing.T) {
			_, err := rewrite(Format{}, text)
			assert.Error(t, err)
		})
	}
}
