package config

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
)

// The generators write JSON by the grammar of RFC 8259, with each of its spellings.

func drawBlanks(t *rapid.T) string { return rapid.StringMatching(`[ \t\r\n]{0,3}`).Draw(t, "blanks") }

var oddRunes = rapid.SampledFrom([]rune("\x00\t\n\r \"\\/#:-<&*!\x7f\u0085\u009f\u00a0\u2028\u2029\ufeff\ufffe\uffff🙂"))

func drawString(t *rapid.T, prefix string) string {
	text := `"` + prefix
	for _, r := range rapid.SliceOfN(rapid.OneOf(oddRunes, rapid.Rune()), 0, 6).Draw(t, "runes") {
		short := strings.IndexRune("\"\\/\b\f\n\r\t", r)
		switch spelling := rapid.IntRange(0, 2).Draw(t, "spelling"); {
		case spelling == 0 && r >= ' ' && r != '"' && r != '\\':
			text += string(r)
		case spelling == 1 && short >= 0:
			text += `\` + `"\/bfnrt`[short:short+1]
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				text += fmt.Sprintf(`\u%04x`, unit)
			}
		}
	}
	return text + rapid.SampledFrom([]string{"", "", "", `\ud83d`, strings.Repeat("k", 1100)}).Draw(t, "end") + `"`
}

func drawValue(t *rapid.T, depth int) string {
	var text string
	switch kind := rapid.IntRange(0, 4).Draw(t, "kind"); {
	case kind == 0:
		text = rapid.StringMatching(`-?(0|[1-9][0-9]{0,22})(\.[0-9]{1,3})?([eE][-+]?[0-9]{1,2})?`).Draw(t, "number")
	case kind == 1:
		text = rapid.SampledFrom([]string{"true", "false", "null", `"null"`, `"2026-01-31"`, `"01234"`, `{"<<": {"a": 1}}`}).Draw(t, "word")
	case kind == 2 || depth == 0:
		text = drawString(t, "")
	default:
		var items []string
		for i := range rapid.IntRange(0, 3).Draw(t, "items") {
			key := ""
			if kind == 4 {
				key = drawBlanks(t) + drawString(t, fmt.Sprint(i)) + drawBlanks(t) + ":"
			}
			items = append(items, key+drawValue(t, depth-1))
		}
		text = fmt.Sprintf(map[int]string{3: "[%s]", 4: "{%s}"}[kind], strings.Join(items, ","))
	}
	return drawBlanks(t) + text + drawBlanks(t)
}

// requireValues compares a document with what encoding/json reads from a text.
func requireValues(t require.TestingT, want string, d *Document) {
	written, err := d.JSON()
	require.NoError(t, err)
	require.JSONEq(t, want, string(written))
}

func TestEveryJSONTextIsReadAsEncodingJSONReadsIt(t *testing.T) {
	encodings := map[string]func([]byte) ([]byte, error){
		"UTF-8":             unicode.UTF8.NewEncoder().Bytes,
		"UTF-8 with a BOM":  unicode.UTF8BOM.NewEncoder().Bytes,
		"UTF-16 with a BOM": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes,
	}
	rapid.Check(t, func(t *rapid.T) {
		value := drawValue(t, 3)
		job := drawBlanks(t) + `{"a":` + value + `}` + drawBlanks(t)
		for name, encode := range encodings {
			file, err := encode([]byte(job))
			require.NoError(t, err)
			d, err := Parse("job.json", file)
			require.NoError(t, err, name)
			requireValues(t, job, d)
		}

		d, err := Parse("job.yaml", []byte("{}"))
		require.NoError(t, err)
		require.NoError(t, d.Set("a="+value))
		requireValues(t, job, d)
	})
}

func TestAShortFormKeepsEveryTextOfItsSection(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		system, path := drawValue(t, 2), drawString(t, "")
		d, err := Parse("job.json", []byte(`{"tasks": {"path": "a", "system": `+system+`}}`))
		require.NoError(t, err)
		require.NoError(t, d.Set(d.Keeping("tasks="+path, "tasks", "path")))
		requireValues(t, `{"tasks": {"path": `+path+`, "system": `+system+`}}`, d)
	})
}

func TestAMistakeInJSONNamesItsLine(t *testing.T) {
	var job struct {
		Rate  float64 `yaml:"rate"`
		Steps int     `yaml:"steps"`
		Name  string  `yaml:"name"`
	}
	for text, want := range map[string]string{
		"{\n\t\"rate\": 1e3,\n\t\"step\": 2\n}":    "line 3",
		"{\"rate\": 1,\r\n\"rate\": 2}":            "the key appears twice",
		`{"rate": 1e999}`:                          "is not a number",
		`{"name": 1e999}`:                          "is not text",
		`{"steps": "3"}`:                           "is not a whole number",
		"{\"name\": \"a\",\n\n\"steps\":\n\n 1.5}": "line 5",
	} {
		require.True(t, json.Valid([]byte(text)), text)
		d, err := Parse("job.json", []byte(text))
		require.NoError(t, err)
		require.ErrorContains(t, d.Decode(&job), want, text)
	}
}
