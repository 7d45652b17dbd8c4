package config

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/text/lazyregexp"
)

// This file tells a real comment from the end of a text that has a "#".

var (
	// marker matches a comment that begins as the answer of GSM8K does, or as in "door #2".
	marker = lazyregexp.New(`^(###|#\d)`)
	// dangling matches a text that ends with a word after which no sentence ends, as in "Give the # of apples".
	dangling = lazyregexp.New(`(?i)(\s(a|an|the|with|without|after|before|by|of|as|to|and|or|from|between|each|every|using|symbol|sign|character)|` +
		`(^|\s)(use|write|put|print)|[,;(])$`)
	endOfSentence = lazyregexp.New(`[.!?]["')]?$`)
	// markOrColor matches a comment that is likely the whole value of its key.
	markOrColor = lazyregexp.New(`^(##+|#[[:xdigit:]]{3,8})$`)
)

// isCut reports whether the comment after a text is likely its end. cuts decides for a comment in a file.
func (f *misreadFinder) isCut(n *yaml.Node, cuts func(text, comment string) bool) bool {
	if !isUnquoted(n) || n.LineComment == "" || f.isApart(n.LineComment) {
		return false
	}
	// Nobody writes a comment into the value of a flag.
	return n.Line == 0 || n.Tag == "!!str" && cuts(n.Value, n.LineComment)
}

// isApart reports whether more than one space comes before a comment. No sentence has that.
func (f *misreadFinder) isApart(comment string) bool {
	return strings.Contains(f.text, "  "+comment) || strings.Contains(f.text, "\t"+comment)
}

// cutsSentence reports whether a comment continues the text before it.
func cutsSentence(text, comment string) bool {
	switch {
	case dangling.MatchString(text):
		return true
	case !strings.Contains(text, " "):
		// One word is a name or a path, except as in "Answer #### 42".
		return strings.HasPrefix(comment, "####") && text != strings.ToLower(text)
	}
	return marker.MatchString(comment) || !strings.HasPrefix(comment, "# ") && !endOfSentence.MatchString(text)
}

// cutsReply is [cutsSentence] for the words of a model, which can be one word, or code with a comment of its own.
func cutsReply(text, comment string) bool {
	return cutsSentence(text, comment) || !strings.HasPrefix(comment, "# ") || strings.Contains(text, " = ")
}

// isSwallowed reports whether a comment has taken the whole value of a key, as in `marker: ####`.
func (f *misreadFinder) isSwallowed(key, value *yaml.Node) bool {
	return value.Tag == "!!null" && value.Value == "" && markOrColor.MatchString(key.LineComment) && !f.isApart(key.LineComment)
}

// losesNextLine reports whether a sentence goes on in a deeper line that begins with ####.
func (f *misreadFinder) losesNextLine(n *yaml.Node) bool {
	if !isUnquoted(n) || n.Line == 0 || !strings.Contains(n.Value, " ") || !strings.Contains(f.text, " ####") {
		return false
	}
	lines := strings.Split(f.text, "\n")
	lines = lines[min(n.Line, len(lines))-1:]
	for _, line := range lines[1:] {
		if indentOf(line) <= indentOf(lines[0]) || strings.Contains(line, ": ") {
			return false
		}
		if strings.HasPrefix(strings.TrimSpace(line), "####") {
			return true
		}
	}
	return false
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " -")) }
