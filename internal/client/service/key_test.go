package service

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeysAreHidden(t *testing.T) {
	for name, c := range map[string]struct{ key, text, want string }{
		"in a text":           {"sk-a/b+c", "wrong key: Bearer sk-a/b+c.", "wrong key: Bearer [api key]."},
		"in JSON":             {"sk-a/b+c", `{"error": "wrong key sk-a/b+c"}`, `{"error": "wrong key [api key]"}`},
		"in JSON of PHP":      {"sk-a/b+c", `{"error": "sk-a\/b+c"}`, `{"error": "[api key]"}`},
		"in JSON of .NET":     {"sk-a/b+c", `{"error": "sk-a/b\u002Bc"}`, `{"error": "[api key]"}`},
		"in an address":       {"sk-a/b+c", "/login?key=sk-a%2Fb%2bc", "/login?key=[api key]"},
		"looks like a number": {"1234", `{"scores": [0.12345], "key": "1234"}`, `{"scores": [0.12345], "key": "[api key]"}`},
		"a placeholder":       {"x", `{"max": 1}`, `{"max": 1}`},
		"none":                {"", "hello", "hello"},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, string(Hiding(c.key)([]byte(c.text))))
		})
	}
}
