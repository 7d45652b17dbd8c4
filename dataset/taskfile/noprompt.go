package taskfile

import (
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	"focus/internal/fault/suggest"
	"focus/rollout"
)

// leavesPromptOut reports whether the environment writes the prompts of all rows. If the files have a column for
// the prompt, a row without it is damaged.
func (s *Set) leavesPromptOut() bool {
	c := &s.config
	named := c.Columns.Prompt != "" || c.Solved != "" // a solved conversation begins with its prompt
	return c.PromptOptional && !named && !slices.ContainsFunc(s.columns, among(heads(c.usualPrompts())))
}

// checkWithoutPrompt checks a row whose prompt the environment writes. It refuses a column whose name looks like a
// misspelt prompt, and warns about the columns that could hold a question.
func (r *row) checkWithoutPrompt(from Columns) error {
	c := r.config
	hasMeaning := among(heads(slices.Concat(candidates(c.Columns.System, usual.system), candidates(c.Columns.ID, c.usualIDs()), []string{from.Truth})))
	var texts []string
	for _, m := range r.columns {
		if isNumber(m.name) {
			return r.noPrompt() // a table without a header would lose its first row, and the names of its columns
		}
		if hasMeaning(m.name) || !hasText(m.value) {
			continue
		}
		if meant := suggest.Typo(m.name, c.usualPrompts()); meant != "" {
			return r.bad(fmt.Sprintf("the row has no prompt, but its column %s looks like %s", m.name, meant),
				"name it in tasks.columns.prompt, or rename it if only the environment reads it")
		}
		texts = append(texts, m.name)
	}
	if texts != nil {
		r.note(fmt.Sprintf(`the rows have no prompt, so the model sees %s only if the environment shows it; `+
			`name a column with the question in tasks.columns.prompt, or confirm this with "prompt": [] in the rows`, listed(texts)))
	}
	return nil
}

// hasText reports whether a value has more than numbers and booleans. CSV has its numbers as texts.
func hasText(v gjson.Result) bool {
	if v.Type == gjson.JSON {
		return slices.ContainsFunc(children(v), func(m member) bool { return hasText(m.value) })
	}
	return v.Type == gjson.String && !isNumber(v.Str)
}

func isNumber(text string) bool { return gjson.Valid(text) && gjson.Parse(text).Type == gjson.Number }

// systemAlone returns the messages of a row whose environment writes the prompt: at most a system message.
func (r *row) systemAlone(from *Columns) []rollout.Message {
	// Beside "prompt": [], a column such as system_prompt is for the environment, unless the job asks for a system message.
	if !r.withoutPrompt && r.config.System == "" && r.config.Columns.System == "" {
		return nil
	}
	return r.withSystem(nil, from)
}
