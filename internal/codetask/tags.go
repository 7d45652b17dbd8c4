package codetask

import (
	"regexp"
	"strings"

	"focus/internal/replytext"
)

// tagOrText matches the tags that prompts ask for around code. It also matches strings and comments, so that a tag
// in them is passed over. A tag in brackets must begin its line, because `x = [END]` is Python.
var tagOrText = regexp.MustCompile(`(?m)(<(?:answer|code|solution)>|^\[(?:BEGIN|PYTHON)\])|` +
	`(</(?:answer|code|solution)>|^\[(?:DONE|END|/PYTHON)\])|` + textOrComment.String())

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
	for _, at := range tagOrText.FindAllStringSubmatchIndex(reply, -1) {
		opens := at[2] >= 0
		closes := at[4] >= 0
		switch {
		case opens:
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
