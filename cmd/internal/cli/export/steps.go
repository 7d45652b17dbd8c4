package export

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// labelledSteps is a row of stepwise supervision. Its lists have one entry for each step.
type labelledSteps struct {
	prompt                               string
	completions, labels, values, samples []any
}

func stepColumns() []column {
	return []column{
		{name: "prompt", value: func(e example) any { return e.steps.prompt }},
		{name: "completions", list: true, value: func(e example) any { return e.steps.completions }},
		{name: "labels", of: typeBool, list: true, value: func(e example) any { return e.steps.labels }},
		{name: "values", of: typeFloat, list: true, value: func(e example) any { return e.steps.values }},
		{name: "samples", of: typeInt, list: true, value: func(e example) any { return e.steps.samples }},
	}
}

// stepsOf returns an example for each path of a tree. A path ends with its rollout, or where only probes go on.
func (c *Chosen) stepsOf(t tree) (all []example, err error) {
	for _, end := range t[1:] {
		if !end.isStep() || end.isCopy() || slices.ContainsFunc(end.children, (*node).isStep) {
			continue
		}
		through := end.scored[0]
		text, err := c.transcriptOf(through)
		if err != nil {
			return nil, err
		}
		if text == nil {
			c.Unfit++
			continue
		}
		branch := through.lastRow().Branch
		steps := c.label(t, branch[1:slices.Index(branch, end.id)+1], text)
		if len(steps.completions) > 0 {
			all = append(all, example{Sample: through.lastRow(), steps: steps})
		}
	}
	return all, nil
}

// label cuts the text of a path at each node with a value. So a step that nobody measured is a part of the next one.
func (c *Chosen) label(t tree, path []int32, text *transcript) labelledSteps {
	steps := labelledSteps{prompt: text.prompt}
	var pending []byte
	for _, id := range path {
		n := t[id]
		pending = append(pending, text.edges[id]...)
		whole := wholeCharacters(pending)
		if !n.value.known() || whole == 0 {
			continue
		}
		solvable := slices.ContainsFunc(n.scored, func(end *node) bool { return end.reward() > c.solvedAbove })
		steps.completions = append(steps.completions, strings.ToValidUTF8(string(pending[:whole]), "\uFFFD"))
		steps.labels = append(steps.labels, solvable)
		steps.values = append(steps.values, n.value.reward)
		steps.samples = append(steps.samples, int64(n.value.samples))
		pending = pending[whole:]
	}
	return steps
}

// wholeCharacters returns the length of a text without a last character that only the next token completes.
func wholeCharacters(text []byte) int {
	for at := max(0, len(text)-utf8.UTFMax); at < len(text); at++ {
		if !utf8.FullRune(text[at:]) {
			return at
		}
	}
	return len(text)
}
