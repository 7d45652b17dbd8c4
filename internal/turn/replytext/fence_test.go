package replytext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func closed(language, code string) Block { return Block{language, code, true} }

// In these texts, ' stands for a backtick.
func backticks(text string) string { return strings.ReplaceAll(text, "'", "`") }

func check(t *testing.T, s FenceSyntax, text string, want []Block) {
	t.Helper()
	got := s.Blocks(backticks(text))
	for i := range got {
		got[i].Code = strings.ReplaceAll(got[i].Code, "`", "'")
	}
	assert.Equal(t, want, got)
}

func TestBothSyntaxes(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       []Block
	}{
		{"no block", "Use '''ls''' or 'ls'.", nil},
		{"two blocks", "a\n'''Python\nx\n'''\nb\n'''\ny\n'''\n", []Block{closed("python", "x\n"), closed("", "y\n")}},
		{"in a list", "1. So\n   '''sh\n   x\n     y\n   '''", []Block{closed("sh", "x\n  y\n")}},
		{"at the end of a sentence", "Here: '''python\nx\n'''", []Block{closed("python", "x\n")}},
		{"a sentence that ends with backticks", "End with '''\nx", nil},
		{"the line ends of Windows", "'''sh\r\nx\r\n'''\r\n", []Block{closed("sh", "x\n")}},
		{"backticks within a line", "'''sh\nx '''y''' z\n'''", []Block{closed("sh", "x '''y''' z\n")}},
		{"a reply that was cut", "'''sh\nx", []Block{{"sh", "x", false}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			check(t, CommandFences, c.text, c.want)
			check(t, PythonFences, c.text, c.want)
		})
	}
}

func TestWhereTheSyntaxesDiffer(t *testing.T) {
	for _, c := range []struct {
		name, text       string
		commands, python []Block
	}{
		{
			name: "tildes", text: "~~~python\nx\n    ~~~~\n'''\n~~~\ny",
			commands: []Block{{"", "~~~\ny", false}}, python: []Block{closed("python", "x\n    ~~~~\n'''\n")},
		},
		{name: "tildes in a docstring", text: "def f():\n    ~~~~\n    x"},
		{
			name: "closed after the code", text: "'''\nx'''",
			commands: []Block{{"", "x'''", false}}, python: []Block{closed("", "x")},
		},
		{
			name: "a block within the block", text: "'''sh\n'''go\nx\n'''\ny\n'''",
			commands: []Block{closed("sh", "'''go\nx\n'''\ny\n")}, python: []Block{closed("sh", "'''go\nx\n"), {}},
		},
		{
			name: "closed by fewer backticks", text: "''''sh\nx\n'''\n",
			commands: []Block{{"sh", "x\n'''\n", false}}, python: []Block{closed("sh", "x\n")},
		},
		{
			name: "another language at the end of a sentence", text: "Look: '''bash\nx",
			commands: []Block{{"bash", "x", false}},
		},
		{
			name: "a sentence with code in it", text: "Now 'f': '''python\nx",
			python: []Block{{"python", "x", false}},
		},
		{
			name: "more words after the language", text: "'''sh title\nx\n'''",
			commands: []Block{closed("sh", "x\n")}, python: []Block{closed("sh title", "x\n")},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			check(t, CommandFences, c.text, c.commands)
			check(t, PythonFences, c.text, c.python)
		})
	}
}
