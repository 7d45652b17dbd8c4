package codetask

import (
	"strings"

	"focus/internal/text/lazyregexp"
	"focus/internal/turn/replytext"
)

const (
	tagName = `(?:answer|code|solution)>`
	// heading is Markdown before a tag, as in "### Answer: <answer>". Python would read it as a comment.
	heading = `^#+[\w ]*(?i:answer|solution|code)[:* ]*|^##[^\n<]*:[* ]*`
	// apostrophe matches an apostrophe as in "Here's", which begins no string.
	apostrophe = `(?:\w\w|I|\x60)'(?:s|t|d|m|ll|re|ve) |\w\ws' `
)

// tagOrText matches the tags that prompts ask for around code. It also matches strings and comments, so that a tag
// in them is passed over. A tag in brackets must begin its line, because `x = [END]` is Python.
// Its groups are an opening tag, a closing tag, and a closing tag in a comment.
var tagOrText = lazyregexp.New(`(?m)(?:` + heading + `)?(<` + tagName + `|^\[(?:BEGIN|PYTHON)\])|` +
	`(</` + tagName + `|^\[(?:DONE|END|/PYTHON)\])|#.*?(</` + tagName + `)|` + apostrophe + `|` + textOrComment.String())

// closingTagAtEnd stands in place of a closing fence that the model has left out.
var closingTagAtEnd = lazyregexp.New(`</` + tagName + `\s*$`)

// taggedBlocks returns the code between the innermost tags of a reply without fences.
func taggedBlocks(reply string) (all []replytext.Block) {
	add := func(b replytext.Block) {
		if !strings.HasPrefix(b.Code, "  ") {
			b.Code = strings.TrimPrefix(b.Code, " ") // the blank of "<answer> def f():" is no indentation
		}
		if strings.TrimSpace(b.Code) != "" {
			all = append(all, b)
		}
	}
	// A block is open at the start, because its tag can be the end of the prompt, as [BEGIN] is for MBPP.
	start := 0
	open := true
	opening := ""
	commentEnd := 0
	for _, at := range tagOrText.FindAllStringSubmatchIndex(reply, -1) {
		opens := at[2] >= 0
		closes := at[4] >= 0
		inComment := at[6] >= 0
		switch {
		case at[0] < commentEnd:
		case inComment && open && closesInComment(opening, reply[at[0]:at[6]], reply[at[6]:]):
			add(replytext.Block{Code: reply[start:at[6]], Closed: true})
			open = false
		case inComment:
			rest, _, _ := strings.Cut(reply[at[1]:], "\n")
			commentEnd = at[1] + len(rest)
		case opens:
			opening = reply[at[2]:at[3]]
			start = at[1]
			open = true
		case closes && open:
			add(replytext.Block{Code: reply[start:at[0]], Closed: true})
			open = false
		}
	}
	if open && start > 0 {
		// The closing tag is often the stop text, which a server leaves out.
		add(replytext.Block{Code: reply[start:]})
	}
	return all
}

// closesInComment reports whether the tag at the start of rest ends a block, as in `return 1 # one</answer>`.
// A comment only mentions the tag if it has the opening one too, or if the block is closed later.
func closesInComment(opening, comment, rest string) bool {
	closing := strings.Replace(opening, "<", "</", 1)
	rest, matches := strings.CutPrefix(rest, closing)
	if opening == "" || !matches || strings.Contains(comment, opening) {
		return false
	}
	between, _, closedLater := strings.Cut(rest, closing)
	return !closedLater || strings.Contains(between, opening)
}
