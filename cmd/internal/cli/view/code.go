package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
)

// maxArguments is the most values of a call that are shown one by one. maxName bounds their paths, and with them
// the work for deeply nested JSON.
const (
	maxArguments = 100
	maxName      = 200
)

// block is a part of a reply: prose, or the code between two fences.
type block struct {
	IsCode bool
	// Fence is the opening line of the code, such as "```python".
	Fence string
	// Unclosed says that the reply ends within the code.
	Unclosed bool
	Text     passage
	text     string
}

// call is a tool call with its arguments unescaped.
type call struct {
	Name      string
	Arguments []argument
}

// argument is a value of a call. Name is its path in the JSON, such as edits.0.old_text.
type argument struct {
	Name   string
	IsCode bool
	Text   passage
	text   string
}

// fenceLine matches a line that can open or close a block: the text before the fence, the fence, and the language.
var fenceLine = lazyregexp.New("^([^`]*?)(`{3,}|~{3,})[ \t]*([^`]*?)\\s*$")

// blocksOf splits a reply at its fences. It returns nil if there are none. Only closing fences and the line
// breaks around blocks are left out, and nothing else of Markdown is interpreted.
func blocksOf(text string) []block {
	if !strings.Contains(text, "```") && !strings.Contains(text, "~~~") {
		return nil
	}
	var (
		all     []block
		current block
		lines   strings.Builder
		opening string
		depth   int
	)
	next := func(b block) {
		current.text = strings.TrimSuffix(lines.String(), "\n")
		if current.IsCode || strings.TrimSpace(current.text) != "" {
			all = append(all, current)
		}
		current = b
		lines.Reset()
	}
	for line := range strings.Lines(text) {
		m := fenceLine.FindStringSubmatch(line)
		if m == nil {
			lines.WriteString(line)
			continue
		}
		before := m[1]
		fence, language := m[2], m[3]
		startsLine := strings.TrimSpace(before) == ""
		// Models also open a block at the end of a sentence, as in "Let me look: ```bash".
		endsSentence := fence[0] == '`' && language != "" && !strings.Contains(language, " ")
		if depth == 0 && (startsLine || endsSentence) {
			lines.WriteString(before)
			next(block{IsCode: true, Fence: fence + language})
			opening, depth = fence, 1
			continue
		}
		// A command that writes a README can have a block within its block.
		if depth > 0 && startsLine && strings.HasPrefix(fence, opening) {
			depth++
			if language == "" {
				depth -= 2
			}
			if depth == 0 {
				next(block{})
				continue
			}
		}
		lines.WriteString(line)
	}
	current.Unclosed = depth > 0
	next(block{})
	if !slices.ContainsFunc(all, func(b block) bool { return b.IsCode }) {
		return nil
	}
	return all
}

// codeNames are the names of arguments that are code, however short they are.
var codeNames = []string{"command", "commands", "cmd", "code", "script", "sql", "patch", "keystrokes"}

// callOf reads an entry of tool_calls, in any format of a run.
func callOf(c gjson.Result) call {
	if f := c.Get("function"); f.Exists() {
		c = f
	}
	out := call{Name: c.Get("name").String()}
	arguments := c.Get("arguments")
	// Some programs send the JSON of the arguments as a string.
	if arguments.Type == gjson.String && gjson.Valid(arguments.Str) && gjson.Parse(arguments.Str).IsObject() {
		arguments = gjson.Parse(arguments.Str)
	}
	out.add("", arguments)
	if len(out.Arguments) > maxArguments {
		out.Arguments = []argument{{IsCode: true, text: arguments.Raw}}
	}
	return out
}

// add appends a value. A list or an object is taken apart only if its JSON would hide a text behind escapes.
func (c *call) add(name string, v gjson.Result) {
	switch {
	case len(c.Arguments) > maxArguments || !v.Exists():
	case v.Type == gjson.String:
		isCode := slices.Contains(codeNames, name) || strings.ContainsAny(v.Str, "\n\t\"\\")
		c.Arguments = append(c.Arguments, argument{Name: name, IsCode: isCode, text: v.Str})
	case v.Type == gjson.JSON && len(name) < maxName && (name == "" || strings.Contains(v.Raw, `\`)):
		for key, value := range v.ForEach {
			c.add(strings.TrimPrefix(name+"."+key.String(), "."), value)
		}
	default:
		c.Arguments = append(c.Arguments, argument{Name: name, IsCode: slices.Contains(codeNames, name), text: v.Raw})
	}
}

// resultOf unescapes the result of a tool. It returns nil unless that is a JSON object with a text of several
// lines, as mini-swe-agent sends for each command.
func resultOf(content string) []argument {
	if !strings.Contains(content, `\n`) || !gjson.Parse(content).IsObject() || !gjson.Valid(content) {
		return nil
	}
	var c call
	c.add("", gjson.Parse(content))
	if len(c.Arguments) > maxArguments {
		return nil
	}
	return c.Arguments
}

// addResult gives a tool's message its fields. at is the address of its content.
func (m *message) addResult(raw gjson.Result, at string) {
	m.Fields = resultOf(raw.Get("content").String())
	for i := range m.Fields {
		m.Fields[i].Text = passageOf(m.Fields[i].text, fmt.Sprintf("%s.f%d", at, i))
	}
}

// addCode gives a message its blocks and calls. at is the address of its content.
func (m *message) addCode(raw gjson.Result, at string) {
	m.Blocks = blocksOf(raw.Get("content").String())
	for i := range m.Blocks {
		m.Blocks[i].Text = passageOf(m.Blocks[i].text, fmt.Sprintf("%s.b%d", at, i))
	}
	for k, entry := range raw.Get("tool_calls").Array() {
		c := callOf(entry)
		for i := range c.Arguments {
			c.Arguments[i].Text = passageOf(c.Arguments[i].text, fmt.Sprintf("%s.c%d.%d", at, k, i))
		}
		m.Calls = append(m.Calls, c)
	}
}

// hasCode reports whether a message reads better as code than as its tokens.
func (m *message) hasCode() bool {
	return m.Blocks != nil || slices.ContainsFunc(m.Calls, func(c call) bool {
		return slices.ContainsFunc(c.Arguments, func(a argument) bool { return a.IsCode })
	})
}
