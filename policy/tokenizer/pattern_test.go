package tokenizer

import (
	"slices"
	"strings"
	"testing"

	"github.com/dlclark/regexp2"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// general returns a finder that runs pattern with regexp2.
func general(t testing.TB, pattern string) finder {
	t.Helper()
	root, err := parsePattern(pattern)
	require.NoError(t, err)
	p := &printer{symbols: newSymbols(root.sets(nil))}
	root.print(p)
	re, err := regexp2.Compile(p.String(), regexp2.None)
	require.NoError(t, err)
	return regexp2Finder{re, p.symbols, pattern}
}

// oddText draws text that is likely to show differences between patterns.
func oddText() *rapid.Generator[string] {
	pieces := []string{
		" ", " ", "\n", "\r\n", "\t", "\u00a0", "\u3000", "\u0085", "a", "B", "abc", "ABC", "é", "e\u0301", "\u0301", "ǅ", "ʰ", "漢", "か",
		"カ", "1", "12345", "½", "Ⅻ", "٣", "'s", "'S", "'LL", "'ve", "'ſ", "'", ".", "/", "//", "!", "$", "+", "_", "<|", "|>", "\u200d",
		"\x00", "\u0903", "\u0897", "\u1c89", "\U0001E5F1", "\U00011380", "🙂", "\ufffd", "ß", "İ", "K",
	}
	return rapid.Custom(func(t *rapid.T) string {
		return strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 16).Draw(t, "pieces"), "")
	})
}

func TestScannersAgreeWithTheirPatterns(t *testing.T) {
	patterns := []string{gpt2Pattern, qwenPattern, qwenMarks, cl100kPattern, o200kPattern, o200kPlain, tekken, deepseekPattern, `\p{N}{1,3}`, `[一-龥]+`, `\s`}
	for _, pattern := range patterns {
		t.Run(pattern, func(t *testing.T) {
			fast, err := newRegexFinder(pattern)
			require.NoError(t, err)
			require.IsNotType(t, regexp2Finder{}, fast)
			require.IsNotType(t, re2Finder{}, fast)
			if s, ok := fast.(scanStage); ok {
				require.IsNotType(t, dfa{}, s.scanner)
			}
			slow := general(t, pattern)
			rapid.Check(t, func(t *rapid.T) {
				text := oddText().Draw(t, "text")
				require.Equal(t, slow.find(nil, text), fast.find(nil, text), "text %q", text)
			})
		})
	}
}

// These patterns have no look-around. In some of them, the first alternative that
// matches is not the longest.
func TestTablesAgreeWithBacktracking(t *testing.T) {
	for _, pattern := range []string{
		`[0-9]|[-+*/()=]| ?[A-Za-z]+|[\n\r\t ]|[^-0-9+*/()=A-Za-z\n\r\t ]+`,
		`a|ab|abc`, `(?:a|ab)(?:c|bcd)?`, `ab|a`, `.*?1`, `(?i)abc|[a-c]+?b`, `[^\s]+|\s{2,3}|\s`, `(?:ab?|b){2,4}c?`, `\p{Lu}?\p{Ll}+|\p{L}`,
		`(?:(?:a|b)*c|ab)`, `'(?:s|ve|LL)| ?\w+`,
	} {
		t.Run(pattern, func(t *testing.T) {
			table, err := newRegexFinder(pattern)
			require.NoError(t, err)
			require.IsType(t, scanStage{dfa{}}, table)
			require.IsType(t, dfa{}, table.(scanStage).scanner)
			slow := general(t, pattern)
			rapid.Check(t, func(t *rapid.T) {
				text := rapid.OneOf(oddText(), rapid.StringOf(rapid.SampledFrom([]rune("abcABC 1'é")))).Draw(t, "text")
				require.Equal(t, slow.find(nil, text), table.find(nil, text), "text %q", text)
			})
		})
	}
	for _, pattern := range []string{`a*`, `^a`, `a$|b`, `(?:a{9}|b){1,90}`} {
		f, err := newRegexFinder(pattern)
		require.NoError(t, err)
		require.IsType(t, re2Finder{}, f, "pattern %q", pattern)
	}
}

func TestOddCasesOfScanners(t *testing.T) {
	for _, c := range []struct {
		name, pattern, text string
		want                []string
	}{
		{"contraction of long s", cl100kPattern, "it'ſ", []string{"it", "'ſ"}},
		{"a word takes the character before it", cl100kPattern, "\tab", []string{"\tab"}},
		{"a word does not take a line break before it", cl100kPattern, "\nab", []string{"\n", "ab"}},
		{"the last space goes with the word", cl100kPattern, "a   b", []string{"a", "  ", " b"}},
		{"spaces at the end stay together", cl100kPattern, "a   ", []string{"a", "   "}},
		{"spaces end at the last line break", cl100kPattern, " \n \n  b", []string{" \n \n", " ", " b"}},
		{"punctuation takes the line breaks after it", cl100kPattern, "a.\n\n", []string{"a", ".\n\n"}},
		{"digits by three", cl100kPattern, "12345", []string{"123", "45"}},
		{"digits one by one", qwenPattern, "123", []string{"1", "2", "3"}},
		{"a mark is not a letter in cl100k", cl100kPattern, "e\u0301 ", []string{"e", "\u0301", " "}},
		{"a mark is a letter in o200k", o200kPattern, "e\u0301 ", []string{"e\u0301", " "}},
		{"camel case", o200kPattern, "camelCaseHTTPServer", []string{"camel", "Case", "HTTPServer"}},
		{"a letter without case ends the word before capitals", o200kPattern, "漢AB", []string{"漢", "AB"}},
		{"contraction goes with the word", o200kPattern, "don't", []string{"don't"}},
		{"slashes after punctuation", o200kPattern, "./\n/a", []string{"./\n/", "a"}},
		{"punctuation and ASCII letters", deepseekPattern, ".foo,é", []string{".foo", ",", "é"}},
		{"unmatched characters stay together", deepseekPattern, "\x00\x01a", []string{"\x00", "\x01a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, scanStage{handWritten(c.pattern)}.cut(nil, c.text, true))
		})
	}
}

func TestUnsupportedPatterns(t *testing.T) {
	for _, c := range []struct{ pattern, want string }{
		{`(a`, "group without end"},
		{`a)`, "unmatched"},
		{`[a`, "class without end"},
		{`a**b|*`, "nothing to repeat"},
		{`(a)\1`, `\1`},
		{`\p{Sidetic}`, `\p{Sidetic}`},
		{`[[:alpha:]]`, "[:...:]"},
		{`\X`, `\X`},
		{`(?~a)`, "(?~"},
		{`[z-a]`, "empty"},
		{`a{3,1}`, "{3,1}"},
		{`\x{110000}`, "110000"},
		{`\`, "backslash"},
		{strings.Repeat("(", 1000), "too deep"},
		{strings.Repeat("[", 1000), "too deep"},
	} {
		_, err := newRegexFinder(c.pattern)
		require.ErrorContains(t, err, c.want, "pattern %q", c.pattern)
	}
}

func TestSlowPatternsAreNamed(t *testing.T) {
	require.Empty(t, tiny(t, words...).Warnings(), "the pattern of the embedded model is fast")

	f, err := newRegexFinder(`a+(?=b)`)
	require.NoError(t, err)
	require.Equal(t, []Span{{0, 2}, {8, 9}}, f.find(nil, "aabéaa ab"))
	slow := Tokenizer{norm: []normalizer{replace{f, ""}}, stages: []stage{split{finder: f}, spelledStage{split{finder: f}}}}
	require.Len(t, slow.Warnings(), 3)
	require.Contains(t, slow.Warnings()[0], "a+(?=b)")
}

func FuzzPattern(f *testing.F) {
	for _, p := range []string{gpt2Pattern, o200kPattern, deepseekPattern, `(?i:[^a-c&&\w])+?|\bx`, `a{2,}|[]-]`, `(?<=x)(?x) y # z`} {
		f.Add(p, "some 'text' of 2026\n")
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if len(pattern) > 60 || len(text) > 30 || strings.Count(pattern, "{") > 1 || strings.ContainsAny(pattern, "9876543") {
			t.Skip() // nested repeats make any backtracking engine slow
		}
		root, err := parsePattern(pattern)
		if err != nil {
			return
		}
		p := &printer{symbols: newSymbols(root.sets(nil))}
		root.print(p)
		found, err := newRegexFinder(pattern)
		if err != nil {
			t.Fatalf("pattern %q is parsed and printed as %q, which does not compile: %v", pattern, p.String(), err)
		}
		matches := found.find(nil, text)
		if !slices.IsSortedFunc(matches, func(a, b Span) int { return a.Start - b.Start }) {
			t.Fatalf("pattern %q text %q: matches %v", pattern, text, matches)
		}
		for _, m := range matches {
			if m.Start < 0 || m.End < m.Start || m.End > len(text) {
				t.Fatalf("pattern %q text %q: match %v", pattern, text, m)
			}
		}
	})
}
