package taskfile

import (
	"fmt"
	"slices"
	"strings"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/task/codetask"
)

// lowerName returns the name of a column in lower case, without spaces around it.
func lowerName(name string) string { return strings.ToLower(strings.TrimSpace(name)) }

// among returns a function that reports whether a column's name is one of names, in any spelling.
func among(names []string) func(string) bool {
	return func(name string) bool {
		return slices.ContainsFunc(names, func(other string) bool { return sameName(name, other) })
	}
}

func sameName(a, b string) bool { return strings.EqualFold(strings.TrimSpace(a), strings.TrimSpace(b)) }

// spelling says which column names of a file are put in lower case in task ids and in Meta. Nil means none.
type spelling func(name string) bool

func (s spelling) of(name string) string {
	if s != nil && s(name) {
		return lowerName(name)
	}
	return name
}

// spellingOf decides, from the columns of the first row of a file, which names are put in lower case.
func (c *Config) spellingOf(names []string, kind rowfile.Kind) (spelling, error) {
	expected := c.expected()
	isExpected := among(expected)
	writtenAs := map[string]string{}
	ambiguous := map[string]bool{}
	for _, name := range names {
		lower := lowerName(name)
		if other, ok := writtenAs[lower]; ok && other != name {
			// Of "answer" and "Answer", the exact one is the truth. Of "Answer" and "ANSWER", nothing
			// says which, and a wrong guess would give wrong rewards.
			oneIsExact := slices.Contains(expected, name) || slices.Contains(expected, other)
			if isExpected(name) && !oneIsExact {
				return nil, fmt.Errorf("the columns %q and %q differ only in their spelling: name the right one in tasks.columns", other, name)
			}
			ambiguous[lower] = true
		}
		writtenAs[lower] = name
	}
	prompts := heads(c.promptColumns())
	exactPrompt := slices.ContainsFunc(names, func(name string) bool { return slices.Contains(prompts, name) })
	if exactPrompt && kind != rowfile.Cells {
		// Keep the names of such a file as they are, because the task ids of existing runs depend on them. None of
		// those runs has read CSV.
		return nil, nil
	}
	return func(name string) bool {
		if ambiguous[lowerName(name)] {
			return false // in lower case, one of the two columns would hide the other
		}
		// A file with "Question" and "Answer" gives the same tasks as one with "question" and "answer".
		// If CSV has the exact name of the prompt, only the columns that tasks are made from change.
		return !exactPrompt || isExpected(name)
	}, nil
}

// usualPrompts returns the column names that are tried for the prompt by default.
func (c *Config) usualPrompts() []string {
	if c.Code {
		return slices.Concat(usual.prompt, codetask.Questions)
	}
	if c.Terminal {
		return append(slices.Clip(usual.prompt), issueColumn)
	}
	return usual.prompt
}

// issueColumn is the column of SWE-bench that has the text of the issue.
const issueColumn = "problem_statement"

// usualIDs returns the column names that are tried for the task's id by default.
func (c *Config) usualIDs() []string {
	if c.Code {
		return append(slices.Clip(usual.id), "question_id", "problem_id") // the id columns of LiveCodeBench and APPS
	}
	if c.Terminal {
		return append(slices.Clip(usual.id), "instance_id")
	}
	return usual.id
}

// promptColumns returns the names of the columns from which the prompt can come.
func (c *Config) promptColumns() []string {
	return slices.Concat(candidates(c.Columns.Prompt, c.usualPrompts()), parseTemplate(c.Columns.Prompt).columns())
}

// expected returns the names of all columns that have a meaning for tasks.
func (c *Config) expected() []string {
	return heads(slices.Concat(c.promptColumns(), candidates(c.Columns.System, usual.system), candidates(c.Columns.Tools, usual.tools),
		candidates(c.Columns.Truth, usual.truth), candidates(c.Columns.ID, c.usualIDs()), []string{"seed"}))
}

// heads returns the names, and also the column of each path: reward_model for reward_model.ground_truth.
func heads(names []string) []string {
	out := slices.Clone(names)
	for _, name := range names {
		if head, _, ok := strings.Cut(name, "."); ok {
			out = append(out, head)
		}
	}
	return out
}

// listed returns the first 40 names as a list for an error message.
func listed(names []string) string {
	const most = 40
	var out []string
	for _, name := range names[:min(len(names), most)] {
		out = append(out, clip(name))
	}
	if len(names) > most {
		out = append(out, "…")
	}
	return strings.Join(out, ", ")
}
