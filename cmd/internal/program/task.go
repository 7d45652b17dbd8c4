package program

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"focus/internal/fault/notice"
	"focus/internal/task/taskfolder"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

const (
	// truths is a regular expression for the names of columns that hold a correct answer or its tests.
	truths = `reward[ _-]?(model|spec)|(ground[ _-]?)?truth|(final|expected|correct)?[ _-]?answer|(canonical_)?solutions?|` +
		`tests?|(challenge_)?test_list|(private_)?test_cases|input_output|verification_info`
	// replyKinds is a regular expression for the roles and types that mark an entry of a conversation as the model's
	// reply.
	replyKinds = `assistant|gpt|chatgpt|model|function_call|reasoning`
)

var (
	// truthName matches the name of a member that is removed at any depth of a row.
	truthName = lazyregexp.New(`(?i)^\s*(` + truths + `)\s*$`)
	// maybeTruth matches the names of columns that are the ground truth in some datasets, and an input in others.
	maybeTruth = lazyregexp.New(`(?i)^\s*(label|target|output)\s*$`)
	replyKind  = lazyregexp.New(`(?i)^(` + replyKinds + `)$`)
	// objectText matches a text that holds an object, as a cell of a CSV file can. truthInText matches a ground truth
	// or a reply in such a text.
	objectText  = lazyregexp.New(`^[\s\[]*\{\s*["']`)
	truthInText = lazyregexp.New(`(?i)["'](` + truths + `)["']\s*:|["'](role|from|type)["']\s*:\s*["'](` + replyKinds + `)["']`)
)

// rowOf returns the dataset row of a task as JSON, or an empty object if the task has none.
func rowOf(t rollout.Task) json.RawMessage {
	if row := t.OriginalRow(); len(row) > 0 {
		return row
	}
	return json.RawMessage("{}")
}

// promptOf returns the messages of a task as one text.
func promptOf(t rollout.Task) string {
	texts := make([]string, len(t.Messages))
	for i, m := range t.Messages {
		texts[i] = m.TextWith("[picture]")
	}
	return strings.Join(texts, "\n\n")
}

// taskFile returns the content of a command's task file: the row without its ground truth and the teacher's hint, and
// with the task's first messages.
func taskFile(t rollout.Task, hint string) ([]byte, error) {
	row, _ := decodeJSON(taskfolder.WithoutFiles(rowOf(t))).(map[string]any)
	if row == nil {
		row = map[string]any{}
	}
	truth, _ := json.Marshal(decodeJSON(t.OriginalTruth())) // it was JSON before
	// A column such as label is removed only if it is the truth of this row. In other data sets it is an input.
	for name, value := range row {
		if text, _ := json.Marshal(value); maybeTruth.MatchString(name) && bytes.Equal(text, truth) {
			delete(row, name)
		}
	}
	for _, column := range []string{t.Original.TruthColumn, hint} {
		if column != "" {
			removeColumn(row, column)
		}
	}
	delete(row, taskfolder.Column)
	removeTruth(row)
	return withMessages(row, t)
}

// withMessages returns the JSON of a row with the first messages of a task.
func withMessages(row map[string]any, t rollout.Task) (_ []byte, err error) {
	row["messages"], err = chatMessages(t)
	if err != nil {
		return nil, err
	}
	return json.Marshal(row)
}

// warnOfRemovedColumns warns once which columns the task file of the first task lacks. They are chosen by their names,
// so a harmless one can be among them, and a ground truth with an unusual name stays.
func (p *Player) warnOfRemovedColumns(t rollout.Task, file []byte) {
	p.firstTask.Do(func() {
		if names := removedColumns(decodeJSON(taskfolder.WithoutFiles(rowOf(t))), decodeJSON(file)); names != nil {
			p.job.warn(notice.ProgramColumns, "the program's task file lacks the columns that may hold the answer: "+strings.Join(names, ", ")+". It has all others")
		}
	})
}

// removedColumns returns the sorted paths of the members of a row that its task file lacks.
func removedColumns(row, file any) (names []string) {
	before, _ := row.(map[string]any)
	after, _ := file.(map[string]any)
	for name, value := range before {
		kept, ok := after[name]
		if !ok {
			names = append(names, name)
			continue
		}
		for _, inner := range removedColumns(value, kept) {
			names = append(names, name+"."+inner)
		}
	}
	slices.Sort(names)
	return names
}

// decodeJSON returns the value of a JSON text, with its numbers as they are written. It returns nil for a text that is
// no JSON.
func decodeJSON(text []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	_ = d.Decode(&value)
	return value
}

// removeColumn removes a column, whatever its case and its separators are. For a path such as extra_info.answer, it
// removes the inner member. If extra_info is no object, it removes extra_info.
func removeColumn(row map[string]any, column string) {
	plain := strings.NewReplacer("_", "", "-", "", " ", "")
	same := func(a, b string) bool { return strings.EqualFold(plain.Replace(a), plain.Replace(b)) }
	head, rest, _ := strings.Cut(column, ".")
	for name, value := range row {
		if inner, ok := value.(map[string]any); ok && rest != "" && same(name, head) {
			removeColumn(inner, rest)
		} else if same(name, column) || same(name, head) {
			delete(row, name)
		}
	}
}

// removeTruth removes from an object, at any depth, the members with the usual names of a ground truth, the reply at
// the end of a conversation, and the texts that hold either.
func removeTruth(object map[string]any) {
	for name, value := range object {
		if strings.EqualFold(name, "tools") {
			continue // a tool may have the parameter "answer"
		}
		if truthName.MatchString(name) || holdsTruth(value) {
			delete(object, name)
		} else if inner, ok := value.(map[string]any); ok {
			removeTruth(inner)
		} else if list, ok := value.([]any); ok {
			object[name] = withoutLastReply(list)
		}
	}
}

// holdsTruth reports whether a value is a text that holds an object with a ground truth or a reply in it.
func holdsTruth(value any) bool {
	text := textOf(value)
	return objectText.MatchString(text) && truthInText.MatchString(text)
}

// withoutLastReply returns a conversation without the reply at its end, which can be several entries.
func withoutLastReply(list []any) []any {
	for ; len(list) > 0; list = list[:len(list)-1] {
		last := &list[len(list)-1]
		if inner, ok := (*last).([]any); ok {
			*last = withoutLastReply(inner)
		}
		entry, _ := (*last).(map[string]any)
		kind := cmp.Or(textOf(entry["role"]), textOf(entry["from"]), textOf(entry["type"]))
		if !replyKind.MatchString(kind) && !holdsTruth(*last) {
			break
		}
	}
	return list
}

func textOf(value any) string {
	text, _ := value.(string)
	return text
}
