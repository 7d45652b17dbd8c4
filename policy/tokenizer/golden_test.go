package tokenizer

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
)

func gunzip(t testing.TB, path string) []byte {
	t.Helper()
	f, err := os.Open(path)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	data, err := io.ReadAll(z)
	require.NoError(t, err)
	return data
}

func gunzipJSON[T any](t testing.TB, path string) T {
	t.Helper()
	var v T
	require.NoError(t, json.Unmarshal(gunzip(t, path), &v))
	return v
}

var goldenNames = []string{"qwen3", "llama3_1", "gptoss", "mistral_nemo", "gemma3"}

// goldenTokenizer parses each file only once, because it takes a second with -race.
func goldenTokenizer(t testing.TB, name string) *Tokenizer {
	t.Helper()
	dir := goldens.Path(t, "tokenizer")
	parsed.Lock()
	defer parsed.Unlock()
	if parsed.byName[name] == nil {
		tok, err := Parse(gunzip(t, filepath.Join(dir, name+".tokenizer.json.gz")))
		require.NoError(t, err)
		parsed.byName[name] = tok
	}
	return parsed.byName[name]
}

var parsed = struct {
	sync.Mutex
	byName map[string]*Tokenizer
}{byName: map[string]*Tokenizer{}}

// TestGoldenIDs compares the ids of every string with those of Hugging Face.
func TestGoldenIDs(t *testing.T) {
	slowtest.Mark(t)
	dir := goldens.Path(t, "tokenizer")
	corpus := gunzipJSON[[]string](t, filepath.Join(dir, "corpus.json.gz"))
	for _, name := range goldenNames {
		t.Run(name, func(t *testing.T) {
			want := gunzipJSON[[][]int32](t, filepath.Join(dir, name+".ids.json.gz"))
			require.Len(t, want, len(corpus))
			tok := goldenTokenizer(t, name)
			different := 0
			for i, text := range corpus {
				got := tok.Encode(nil, text)
				if slices.Equal(got, want[i]) {
					continue
				}
				if different++; different <= 5 {
					t.Errorf("string %d %q:\n got %v\nwant %v", i, text, got, want[i])
				}
			}
			require.Zero(t, different, "number of different strings among %d", len(corpus))
		})
	}
}

// Text in a plain span never gives a control id. If it has no added token, it gives the
// ids of Hugging Face.
func TestGoldenAddedTokensInPlainText(t *testing.T) {
	slowtest.Mark(t)
	corpus := gunzipJSON[[]string](t, goldens.Path(t, "tokenizer", "corpus.json.gz"))
	for _, name := range goldenNames {
		t.Run(name, func(t *testing.T) {
			tok := goldenTokenizer(t, name)
			control := func(id int32) bool {
				return tok.added.contains(id) && (int(id) >= len(tok.model.control) || tok.model.control[id])
			}
			for _, a := range tok.Added() {
				for _, text := range []string{a.Content, "a" + a.Content + "b", " " + a.Content + "\n"} {
					ids := tok.EncodeSpans(nil, text, []Span{{0, len(text)}})
					require.False(t, slices.ContainsFunc(ids, control), "text %q gives %v", text, ids)
				}
			}
			for _, text := range corpus {
				exact := tok.Encode(nil, text)
				if safe := tok.EncodeSpans(nil, text, []Span{{0, len(text)}}); !slices.ContainsFunc(exact, control) {
					require.Equal(t, exact, safe, "text %q", text)
				}
			}
		})
	}
}
