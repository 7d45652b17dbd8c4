package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/fault/notice"
	"focus/internal/text/lazyregexp"
)

// Misread reports each value without quotes that YAML reads otherwise than it looks. A list at the key quotes has
// words of a model, and is checked as [MisreadQuotes] does.
func (d *Document) Misread(quotes string) []notice.Warning {
	f := misreadFinder{name: d.name, text: d.text, quotes: item(d.root, keysOf(quotes)...)}
	f.walk(d.root)
	return f.found
}

// MisreadQuotes is [Document.Misread] for a file whose list has words of a model. Those can have any "#", and any sign
// in a number, so fewer spellings count as meant. text is the whole file.
func MisreadQuotes(name string, text []byte, list *yaml.Node) []notice.Warning {
	f := misreadFinder{name: name, text: string(text)}
	f.walkQuotes(list)
	return f.found
}

type misreadFinder struct {
	name, text string
	quotes     *yaml.Node
	found      []notice.Warning
}

var (
	// likelyID matches the numbers that are likely an id: 01234, +4930123, and whole numbers beyond 64 bits.
	likelyID = lazyregexp.New(`^([-+]?0[\d_]*\d|\+\d{7,}|-?\d{20,})$`)
	// answerLine is the last line of a solution in GSM8K.
	answerLine = lazyregexp.New(`(?m)^#### .*\d`)
)

// walk checks the values of a job.
func (f *misreadFinder) walk(n *yaml.Node) {
	if n == f.quotes && n.Kind == yaml.SequenceNode {
		f.walkQuotes(n)
		return
	}
	if f.isCut(n, cutsSentence) || f.losesNextLine(n) {
		f.cut(n)
	}
	if isUnquoted(n) && likelyID.MatchString(n.Value) {
		f.number(n)
	}
	if n.Kind != yaml.MappingNode {
		for _, inner := range n.Content {
			f.walk(inner)
		}
		return
	}
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := pair[0], pair[1]
		if f.isSwallowed(key, value) {
			f.cut(key)
		}
		// A Python object gets the script's own values, and not what YAML makes of them.
		if key.Value != argsKey || !namesObject(n) {
			f.walk(value)
		}
	}
}

func namesObject(section *yaml.Node) bool {
	path := child(section, "path")
	return path != nil && strings.HasPrefix(path.Value, "object:")
}

func (f *misreadFinder) walkQuotes(n *yaml.Node) {
	// YAML gives a comment on a line of its own to one of the values around it.
	if line := answerLine.FindString(n.HeadComment + "\n" + n.FootComment); line != "" {
		f.warn(notice.TextCut, n, "YAML takes the line %.40q near it for a comment. If it belongs to a reply, put the reply in quotes", line)
	}
	if f.isCut(n, cutsReply) {
		f.cut(n)
	}
	if isUnquoted(n) && (likelyID.MatchString(n.Value) || !json.Valid([]byte(n.Value))) {
		f.number(n)
	}
	for _, inner := range n.Content {
		f.walkQuotes(inner)
	}
}

func isUnquoted(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style == 0 }

func (f *misreadFinder) cut(n *yaml.Node) {
	f.warn(notice.TextCut, n, "the text ends before the #, which begins a comment. Put the whole text in quotes, or put two spaces before a real comment")
}

// number warns if n is a number that has lost its spelling.
func (f *misreadFinder) number(n *yaml.Node) {
	var read any
	if n.Tag != "!!int" && n.Tag != "!!float" || n.Decode(&read) != nil || fmt.Sprint(read) == n.Value {
		return
	}
	f.warn(notice.NumberChanged, n, `YAML reads %.40s as the number %v. For a text, write "%.40[1]s" with the quotes. Write a number as JSON does`, n.Value, read)
}

func (f *misreadFinder) warn(code notice.Code, n *yaml.Node, format string, args ...any) {
	place := fmt.Sprintf("%s: line %d", f.name, n.Line)
	if n.Line == 0 {
		place = fmt.Sprintf("--set: the value %.40q", cmp.Or(n.Value, show(n)))
	}
	f.found = append(f.found, code.Each(place+": "+fmt.Sprintf(format, args...))...)
}
