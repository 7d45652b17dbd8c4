package tokenizer

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/goldens"
)

// sourceCode returns about two megabytes of Go code from the standard library.
func sourceCode(b *testing.B) string {
	b.Helper()
	var text strings.Builder
	for _, dir := range []string{"net/http", "go/types", "encoding/json"} {
		files, err := filepath.Glob(filepath.Join(runtime.GOROOT(), "src", dir, "*.go"))
		require.NoError(b, err)
		for _, f := range files {
			data, err := os.ReadFile(f)
			require.NoError(b, err)
			text.Write(data)
		}
	}
	if text.Len() < 1<<20 {
		b.Skip("the sources of the standard library are missing")
	}
	return text.String()
}

// chat returns the strings of the goldens as one conversation.
func chat(b *testing.B) string {
	b.Helper()
	var text strings.Builder
	for i, s := range gunzipJSON[[]string](b, goldens.Path(b, "tokenizer", "corpus.json.gz")) {
		text.WriteString([]string{"<|im_start|>user\n", "<|im_start|>assistant\n"}[i%2])
		text.WriteString(s)
		text.WriteString("<|im_end|>\n")
	}
	return text.String()
}

func BenchmarkEncode(b *testing.B) {
	inputs := []struct{ name, text string }{
		{"code", sourceCode(b)},
		{"chat", chat(b)},
		{"1MB-of-a", strings.Repeat("a", 1<<20)},
		{"1MB-of-spaces", strings.Repeat(" ", 1<<20)},
	}
	for _, name := range goldenNames {
		tok := goldenTokenizer(b, name)
		for _, in := range inputs {
			b.Run(name+"/"+in.name, func(b *testing.B) {
				b.SetBytes(int64(len(in.text)))
				var ids []int32
				for b.Loop() {
					ids = tok.Encode(ids[:0], in.text)
				}
			})
		}
	}
}

// BenchmarkEncodeCold begins with an empty word cache.
func BenchmarkEncodeCold(b *testing.B) {
	text := sourceCode(b)
	for _, name := range goldenNames {
		tok := goldenTokenizer(b, name).withAdded(nil)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			var ids []int32
			for b.Loop() {
				tok.model.cache = newWordCache()
				ids = tok.Encode(ids[:0], text)
			}
		})
	}
}

func BenchmarkDecode(b *testing.B) {
	tok := goldenTokenizer(b, "qwen3")
	text := sourceCode(b)
	ids := tok.Encode(nil, text)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		tok.Decode(ids)
	}
}

func BenchmarkParse(b *testing.B) {
	for _, name := range goldenNames {
		data := gunzip(b, goldens.Path(b, "tokenizer", name+".tokenizer.json.gz"))
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(data)))
			for b.Loop() {
				_, err := Parse(bytes.Clone(data))
				require.NoError(b, err)
			}
		})
	}
}

// BenchmarkEncodeByTable uses a pattern that runs as a table, like that of the embedded
// model.
func BenchmarkEncodeByTable(b *testing.B) {
	tok := tiny(b, words...)
	code := sourceCode(b)
	for name, text := range map[string]string{"2kB": code[:2048], "1MB": code[:1<<20]} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			var ids []int32
			for b.Loop() {
				ids = tok.Encode(ids[:0], text)
			}
		})
	}
}
