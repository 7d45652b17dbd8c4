package codetask

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyABodyKeepsItsIndentation(t *testing.T) {
	const head = "def f(x):\n"
	for _, c := range []struct{ name, given, reply, want string }{
		{"a body", head, "    f = 2 * x\n    return f\n", "    f = 2 * x\n    return f\n"},
		{"a whole function", head, "  def f(x):\n    return x\n", "def f(x):\n    return x"},
		{"a fence", head, "  ```python\n    return x\n```", "```python\n    return x\n```"},
		{"a prompt without code", "", "  print(1)\n", "print(1)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, Tests{Given: c.given, Names: []string{"f"}}.Trim(c.reply))
		})
	}
}
