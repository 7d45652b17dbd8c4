package shorten

import "testing"

func TestText(t *testing.T) {
	for name, c := range map[string]struct {
		text       string
		head, tail int
		want       string
	}{
		"it just fits":             {"abcd", 2, 2, "abcd"},
		"only the start":           {"abcd", 3, 0, "abc…"},
		"both ends":                {"abcde", 2, 2, "ab … de"},
		"cuts inside characters":   {"日本語日本語", 4, 5, "日 … 語"},
		"no room for a character":  {"🙂", 3, 0, "…"},
		"an empty text in no room": {"", 0, 0, ""},
	} {
		if got := Text(c.text, c.head, c.tail); got != c.want {
			t.Errorf("%s: Text(%q, %d, %d) = %q, want %q", name, c.text, c.head, c.tail, got, c.want)
		}
	}
}
