package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/fault/notice"
	"focus/internal/text/lazyregexp"
)

// Misread warns of each value without quotes that YAML reads otherwise than it looks. A list at the key quotes has
// words of a model, and is checked as [MisreadQuotes] does.
func (d *Document) Misread(quotes string) []notice.Warning {
	f := misreadFinder{name: d.name, quotes: item(d.root, keysOf(quotes)...)}
	f.walk(d.root)
	return f.found
}

// MisreadQuotes is [Document.Misread] for a file whose list has words of a model. Those can have any "#", and any sign
// in a number, so fewer spellings count as meant.
func MisreadQuotes(name string, list *yaml.Node) []notice.Warning {
	f := misreadFinder{name: name}
	f.walkQuotes(list)
	return f.found
}

type misreadFinder struct {
	name   string
	quotes *yaml.Node
	found  []notice.Warning
}

var (
	// paddedOrLong matches the whole numbers that are likely an id: 01234, and those beyond 64 bits.
	paddedOrLong = lazyregexp.New(`^(0\d+|\d{20,})$`)
	// answerLine is the last line of a solution in GSM8K.
	answerLine = lazyregexp.New(`(?m)^#### .*\d`)
)

// walk checks the values of a job. A comment after one word, or one that begins with "# ", counts as meant.
func (f *misreadFinder) walk(n *yaml.Node) {
	if n == f.quotes && n.Kind == yaml.SequenceNode {
		f.walkQuotes(n)
		return
	}
	if isUnquoted(n) && strings.Contains(n.Value, " ") && n.LineComment != "" && !strings.HasPrefix(n.LineComment, "# ") {
		f.cut(n)
	}
	if isUnquoted(n) && paddedOrLong.MatchString(n.Value) {
		f.number(n)
	}
	for _, inner := range n.Content {
		f.walk(inner)
	}
}

func (f *misreadFinder) walkQuotes(n *yaml.Node) {
	// YAML gives a comment on a line of its own to one of the values around it.
	if line := answerLine.FindString(n.HeadComment + "\n" + n.FootComment); line != "" {
		f.warn(notice.TextCut, n, "YAML takes the line %.40q near it for a comment. If it belongs to a reply, put the reply in quotes", line)
	}
	if isUnquoted(n) && n.Tag == "!!str" && n.LineComment != "" {
		f.cut(n)
	}
	if isUnquoted(n) && (paddedOrLong.MatchString(n.Value) || !json.Valid([]byte(n.Value))) {
		f.number(n)
	}
	for _, inner := range n.Content {
		// The name of a tool has no "#", so a comment after it is meant.
		if n.Kind != yaml.MappingNode || inner != child(n, "name") || child(n, "arguments") == nil {
			f.walkQuotes(inner)
		}
	}
}

func isUnquoted(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style == 0 }

func (f *misreadFinder) cut(n *yaml.Node) {
	f.warn(notice.TextCut, n, "the text ends before the #, which begins a comment. If the rest belongs to it, put the text in quotes")
}

// number warns if n is a number that has lost its spelling.
func (f *misreadFinder) number(n *yaml.Node) {
	var read any
	if n.Tag != "!!int" && n.Tag != "!!float" || n.Decode(&read) != nil || fmt.Sprint(read) == n.Value {
		return
	}
	f.warn(notice.NumberChanged, n, "YAML reads %.40s as the number %v. If it is a text, put it in quotes", n.Value, read)
}

func (f *misreadFinder) warn(code notice.Code, n *yaml.Node, format string, args ...any) {
	place := fmt.Sprintf("%s: line %d", f.name, n.Line)
	if n.Line == 0 {
		place = fmt.Sprintf("--set: the value %.40q", cmp.Or(n.Value, show(n)))
	}
	f.found = append(f.found, code.Each(place+": "+fmt.Sprintf(format, args...))...)
}
