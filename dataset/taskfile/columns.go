package taskfile

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// Columns names the columns that tasks are made from. A name can lead into an object, such as
// extra_info.question. An empty name means that the usual names are tried.
type Columns struct {
	// Prompt is the column with what the model is asked: a text, or a list of messages. It can also be a text with
	// columns in braces, such as "{question}\n{choices}"; see `focus help reference/tasks`. Default: the first that the
	// row has of prompt, messages, responses_create_params.input, question, problem, instruction, input, query,
	// conversations and conversation, unless it is empty.
	Prompt string `yaml:"prompt"`
	// System is the column with the system message. Default: system_prompt, system or
	// responses_create_params.instructions.
	System string `yaml:"system"`
	// Tools is the column with the tools of the task. Default: tools or
	// responses_create_params.tools.
	Tools string `yaml:"tools"`
	// Truth is the column with the correct answer, in any form. Default: the first that
	// the row has of reward_model.ground_truth, reward_spec.ground_truth, ground_truth,
	// truth, answer, final_answer, solution, label, target, expected_answer and output. Without
	// them, it is the assistant's message at the end of the prompt.
	Truth string `yaml:"truth"`
	// ID is the column with the name of the task. Default: id or task_id; without them,
	// focus makes a name from the row.
	ID string `yaml:"id"`
	// Pictures are the columns whose images the model sees, in their order, such as "left, right"; `none` shows no
	// column. Default: focus finds images by their content.
	Pictures string `yaml:"pictures"`
}

// Part is a part of a task, such as the prompt, and the column that it comes from.
type Part struct{ Name, Column string }

// Parts returns the parts that have one column each, always in the same order.
func (c Columns) Parts() []Part {
	return []Part{{"prompt", c.Prompt}, {"system", c.System}, {"tools", c.Tools}, {"truth", c.Truth}, {"id", c.ID}}
}

// usual has the names that are tried for a part of a task, in this order.
var usual = struct{ prompt, system, tools, truth, id []string }{
	prompt: []string{"prompt", "messages", "responses_create_params.input", "question", "problem", "instruction", "input", "query", "conversations", "conversation"},
	system: []string{"system_prompt", "system", "responses_create_params.instructions"},
	tools:  []string{"tools", "responses_create_params.tools"},
	truth: []string{
		"reward_model.ground_truth", "reward_spec.ground_truth", "ground_truth", "truth", "answer", "final_answer", "solution",
		"label", "target", "expected_answer", "output",
	},
	id: []string{"id", "task_id"},
}

// candidates returns the name that the user gave, or else the usual ones.
func candidates(given string, usual []string) []string {
	if given != "" {
		return []string{given}
	}
	return usual
}

// pick finds the column that given names, or else the first of the usual ones that the row
// has. Other spellings count only if it has none. It returns an empty name if there is none.
func (r *row) pick(given string, usual []string) (string, gjson.Result) {
	if name, v := r.first(candidates(given, usual), find); v.Exists() {
		return name, v
	}
	return r.first(candidates(given, usual), findLoosely)
}

func (r *row) get(name string) gjson.Result {
	_, v := r.pick(name, nil)
	return v
}

func (r *row) first(names []string, find func([]member, string) gjson.Result) (string, gjson.Result) {
	for _, name := range names {
		if v := find(r.columns, name); v.Exists() {
			return name, v
		}
	}
	return "", gjson.Result{}
}

// find looks for a column, and then for a path into an object. A name with a dot can be both.
func find(in []member, name string) gjson.Result {
	if i := slices.IndexFunc(in, func(m member) bool { return m.name == name }); i >= 0 {
		return in[i].value
	}
	if head, rest, ok := strings.Cut(name, "."); ok {
		return find(children(find(in, head)), rest)
	}
	return gjson.Result{}
}

// findLoosely is [find] for any spelling of the name, and for objects that are stored as text.
func findLoosely(in []member, name string) gjson.Result {
	if i := slices.IndexFunc(in, func(m member) bool { return sameName(m.name, name) }); i >= 0 {
		return in[i].value
	}
	if head, rest, ok := strings.Cut(name, "."); ok {
		return findLoosely(children(unquoted(findLoosely(in, head))), rest)
	}
	return gjson.Result{}
}

// children returns the members of an object, or the entries of a list with their positions as names.
func children(v gjson.Result) (out []member) {
	if v.Type != gjson.JSON {
		return nil
	}
	for k, child := range v.ForEach {
		if child.Type != gjson.Null {
			out = append(out, member{k.String(), child})
		}
	}
	return out
}
