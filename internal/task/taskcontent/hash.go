package taskcontent

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
)

// Task is what a run stores of a task.
type Task struct {
	ID string
	// Truth, Meta and Row are the JSON of those fields of rollout.Task. Each can be empty.
	Truth, Meta, Row string
	// Seed is nil if the run stores no rows, because then it is not known whether the task is nothing but a seed.
	Seed *int64
	// Prompt has the messages before the first turn. It is empty if they are not known.
	Prompt []gjson.Result
}

// trainerID matches the id that FocusTrainer gives a task. Such a task has the column `place`, which is its position in
// the batch and so differs from step to step.
var trainerID = lazyregexp.New(`^[0-9a-f]{16}(-[0-9]+-[0-9]+)?$`)

// Of returns the content of a task.
func Of(t Task) (c Content) {
	truth := gjson.Parse(t.Truth)
	meta, row := t.columns(t.Meta), t.columns(t.Row)
	if truth.Type != gjson.Null || len(meta) > 0 {
		c[partColumns] = hash(func(w writer) {
			w.value(truth)
			w.object(meta)
		})
	}
	if len(t.Prompt) > 0 {
		system, rest := t.splitPrompt()
		c[partPrompt] = hash(func(w writer) { w.prompt(rest) })
		if t.Row != "" {
			c[partSystem] = hashOfSystem(system)
		}
	}
	if len(row) > 0 {
		c[partRow] = hash(func(w writer) { w.object(row) })
	}
	isOnlySeed := t.Row == "" && c[partColumns] == 0
	if t.Seed != nil && (isOnlySeed || row["seed"].Exists()) {
		c[partSeed] = hash(func(w writer) { w.text(strconv.FormatInt(*t.Seed, 10)) })
	}
	return c
}

// splitPrompt returns the text of the system message that can be the job's, and the other messages that count.
func (t Task) splitPrompt() (system string, rest []gjson.Result) {
	isSystem := func(m gjson.Result) bool { return slices.Contains([]string{"system", "developer"}, m.Get("role").Str) }
	others := slices.DeleteFunc(slices.Clone(t.Prompt), isSystem)
	first := t.Prompt[0]
	switch {
	case len(others) == 0:
		return "", t.Prompt
	case t.Row == "":
		return "", others
	case first.Get("role").Str == "system" && !first.Get("pictures.0").Exists():
		return first.Get("content").Str, t.Prompt[1:]
	}
	return "", t.Prompt
}

func hashOfSystem(text string) uint32 { return hash(func(w writer) { w.text(text) }) }

// columns returns the members of a JSON object, without those that only name the task.
func (t Task) columns(object string) map[string]gjson.Result {
	all := members(gjson.Parse(object))
	delete(all, "id")
	delete(all, "task_id")
	if all["place"].Type == gjson.Number && trainerID.MatchString(t.ID) {
		delete(all, "place")
	}
	return all
}

// members returns the members of an object that are not null. A table has null where a file in JSON has no key.
func members(object gjson.Result) map[string]gjson.Result {
	all := object.Map()
	maps.DeleteFunc(all, func(_ string, v gjson.Result) bool { return v.Type == gjson.Null })
	return all
}

// hash returns the hash of what write writes. It is never 0.
func hash(write func(writer)) uint32 {
	h := sha256.New()
	w := writer{bufio.NewWriterSize(h, 256)}
	write(w)
	_ = w.to.Flush() // writing to a hash never fails
	return cmp.Or(binary.BigEndian.Uint32(h.Sum(nil)), 1)
}

// writer writes values so that equal ones have the same bytes, and others do not.
type writer struct{ to *bufio.Writer }

func (w writer) mark(text string) { _, _ = w.to.WriteString(text) } // writing to a hash never fails

func (w writer) text(text string) {
	w.mark(strconv.Itoa(len(text)))
	w.mark(":")
	w.mark(text)
}

func (w writer) value(v gjson.Result) {
	switch {
	case v.IsObject():
		w.object(members(v))
	case v.IsArray():
		w.mark("[")
		for _, item := range v.ForEach {
			w.value(item)
		}
		w.mark("]")
	case v.Type == gjson.Null:
		w.mark("n")
	default:
		w.text(v.String())
	}
}

func (w writer) object(all map[string]gjson.Result) {
	w.mark("{")
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w.text(name)
		w.value(all[name])
	}
	w.mark("}")
}

func (w writer) prompt(messages []gjson.Result) {
	for _, m := range messages {
		w.text(m.Get("role").Str)
		w.text(m.Get("content").Str)
		for _, picture := range m.Get("pictures").ForEach {
			w.mark("p")
			w.text(picture.Get("sha256").Str)
		}
	}
}
