package view

import (
	"strings"

	"focus/dataset"
	"focus/internal/text/lazyregexp"
)

// longPreamble is the length in bytes from which the common beginning of all prompts is left out of a table.
const longPreamble = 40

// hashID matches the id that a task gets if its dataset row has none.
var hashID = lazyregexp.New(`^[0-9a-f]{16,}$`)

// renewedID matches the id of a task of FocusTrainer with tools or environments: a hash, the step and a counter.
var renewedID = lazyregexp.New(`^[0-9a-f]{16}-[0-9]+-[0-9]+$`)

// preamblesOf returns, for each source, the long beginning that all its prompts share, up to the end of a word.
func preamblesOf(parts []*packed) map[string]string {
	first, shared := map[string]string{}, map[string]int{}
	for _, p := range parts {
		for _, t := range p.head.Trees {
			if first[t.Source] == "" {
				first[t.Source], shared[t.Source] = t.Prompt, len(t.Prompt)
			}
			if t.Prompt != "" {
				shared[t.Source] = commonBytes(first[t.Source][:shared[t.Source]], t.Prompt)
			}
		}
	}
	out := map[string]string{}
	for source, prompt := range first {
		end := strings.LastIndexByte(prompt[:shared[source]], ' ') + 1
		// If the prompts are all the same, nothing would be left of them.
		if end >= longPreamble && shared[source] < len(prompt) {
			out[source] = prompt[:end]
		}
	}
	return out
}

func commonBytes(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// taskLabel names a task for a reader.
type taskLabel struct {
	// Text is the prompt, or the id if the prompt is not known.
	Text string
	// Name is the id, unless that is a hash or is in Text.
	Name string
	// Picture is the hash of the first picture of the prompt, if it has one.
	Picture string
}

// Label returns what a page calls the task of a tree.
func (s *snapshot) Label(t *dataset.TreeEntry) taskLabel {
	if t.Prompt == "" {
		return taskLabel{Text: string(t.Task), Picture: t.Picture}
	}
	l := taskLabel{Text: t.Prompt, Picture: t.Picture}
	if preamble := s.facts().preambles[t.Source]; preamble != "" {
		l.Text = "… " + strings.TrimLeft(strings.TrimPrefix(t.Prompt, preamble), "… ")
	}
	if !hashID.MatchString(string(t.Task)) && !renewedID.MatchString(string(t.Task)) {
		l.Name = string(t.Task)
	}
	return l
}

// treeOf returns the tree of a line of the table of tasks.
func treeOf(t group) *dataset.TreeEntry {
	for i := range t.part.head.Trees {
		if t.part.head.Trees[i].ID == t.Tree {
			return &t.part.head.Trees[i]
		}
	}
	return &dataset.TreeEntry{Task: t.Task}
}
