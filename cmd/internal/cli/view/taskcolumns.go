package view

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/fault/secret"
	"focus/rollout"
)

// A page shows at most maxColumns columns of a task. They share columnBytes equally.
const (
	maxColumns  = 100
	columnBytes = 48 << 10
)

// taskColumns are the columns of a task, as far as its run stores them.
type taskColumns struct {
	List []taskColumn
	// More counts those that are left out.
	More int
	// Masked says that a secret was replaced.
	Masked bool
	// OnlyMeta says that the run has no episodes, and so only the columns of [dataset.TaskInfo].Meta.
	OnlyMeta bool
}

type taskColumn struct {
	Name, Text string
	// Start is set if Text is shown only after a click.
	Start string
	// Pictures are those of the rollout whose hashes stand in the value.
	Pictures []rollout.Picture
}

// columnsOf returns the columns that [dataset.Episode].Row has. tree has the rows of the group, and mine those of the
// rollout. Only the first rollout of a group stores the task's row. That lacks pictures and large values, which are
// in Meta.
func columnsOf(job json.RawMessage, tree, mine []*dataset.Sample) *taskColumns {
	out := &taskColumns{OnlyMeta: true}
	var row gjson.Result
	for _, s := range tree {
		if v := s.Info.Volatile; v != nil && v.Outline != nil {
			out.OnlyMeta = false
			row = gjson.GetBytes(v.Outline, "row")
			break
		}
	}
	var names []string
	values := map[string]gjson.Result{}
	for _, object := range []gjson.Result{row, gjson.ParseBytes(mine[0].Info.Task.Meta)} {
		for key, value := range object.ForEach {
			if name := key.String(); !values[name].Exists() {
				names = append(names, name)
				values[name] = value
			}
		}
	}
	out.More = max(0, len(names)-maxColumns)
	names = names[:len(names)-out.More]
	pictures := picturesOfRows(mine)
	for _, name := range names {
		maskedAs := name
		switch {
		case isNoCredential(name, values[name], job, mine[0]):
			maskedAs = "value" // a secret inside the value, as in password=abc, is still found
		case name == "key":
			maskedAs = "secret" // in a job, a key such as admin.hunter is taken for the name of a column
		}
		out.add(name, maskedAs, values[name], columnBytes/len(names), pictures)
	}
	return out
}

// add appends a column with about most bytes of its value. It masks the value as that of a key named maskedAs.
func (all *taskColumns) add(name, maskedAs string, value gjson.Result, most int, pictures []rollout.Picture) {
	c := taskColumn{Name: name, Text: textOfValue(value)}
	for _, p := range pictures {
		if strings.Contains(value.Raw, p.SHA256) {
			c.Pictures = append(c.Pictures, p)
		}
	}
	// Looking for secrets in megabytes of tests would take seconds.
	shown := startOfJSON(value, most)
	isCut := len(c.Text) > most
	c.Text = beginningOf(c.Text, most)
	// The list keeps a column named agent or context from being taken for that key of a job, which is not masked.
	wrapped, _ := json.Marshal([]any{map[string]any{maskedAs: shown}}) // the value was read from JSON
	if masked, found := secret.Redact(wrapped); found.Keys != nil {
		all.Masked = true
		c.Text = textOfValue(gjson.GetBytes(masked, "0.@values.0"))
		if isCut && value.Type == gjson.JSON {
			c.Text += " … more is in the raw rows"
		}
	}
	if !fitsInLine(c.Text) {
		c.Start = shortened(c.Text) + " " // a value of only line breaks needs a start too
	}
	c.Text = visible(c.Text)
	all.List = append(all.List, c)
}

// isNoCredential reports whether a column named key or signature is known to be a part of the problem. It is if the
// built-in environment notes has made it, or if the page shows the same text in the messages of the task.
func isNoCredential(name string, value gjson.Result, job json.RawMessage, first *dataset.Sample) bool {
	if name != "key" && name != "signature" || value.Str == "" {
		return false
	}
	task := first.Info.Task
	if name == "key" && task.Family == notesKind && kindOfEnv(job, task.Source) == notesKind {
		return true
	}
	for _, m := range gjson.ParseBytes(first.Messages).ForEach {
		if rollout.Role(m.Get("role").Str) == rollout.RoleAssistant {
			break
		}
		if strings.Contains(m.Get("content").Str, value.Str) {
			return true
		}
	}
	return false
}

// notesKind is the built-in environment whose column key names a chain of facts.
const notesKind = "notes"

// kindOfEnv returns the kind of the environment that a job gives the tasks of a source.
func kindOfEnv(job json.RawMessage, source string) string {
	env := gjson.GetBytes(job, "env")
	for _, s := range gjson.GetBytes(job, "mix").ForEach {
		if own := s.Get("env"); own.Exists() && s.Get("name").Str == source {
			env = own
		}
	}
	return cmp.Or(env.Str, env.Get("kind").Str)
}

// startOfJSON returns what begins in about the first most bytes of a value. Objects and lists keep their form, because
// many secrets are known only by their key.
func startOfJSON(v gjson.Result, most int) any {
	if len(v.Raw) <= most {
		return json.RawMessage(v.Raw)
	}
	if v.Type != gjson.JSON {
		return beginningOf(textOfValue(v), most)
	}
	object, list := map[string]any{}, []any{}
	for key, item := range v.ForEach {
		most -= len(key.Raw) + 1
		if most <= 0 {
			break
		}
		start := startOfJSON(item, most)
		object[key.Str] = start
		list = append(list, start)
		most -= len(item.Raw)
	}
	if v.IsArray() {
		return list
	}
	return object
}

// textOfValue returns JSON, and a string without its quotes and escapes unless it is empty.
func textOfValue(v gjson.Result) string {
	if v.Type == gjson.String && v.Str != "" {
		return v.Str
	}
	return v.Raw
}

// picturesOfRows returns each picture that the model saw in some rows once.
func picturesOfRows(rows []*dataset.Sample) (all []rollout.Picture) {
	seen := map[string]bool{}
	for _, s := range rows {
		for _, p := range s.AllPictures() {
			if !seen[p.SHA256] {
				seen[p.SHA256] = true
				all = append(all, p)
			}
		}
	}
	return all
}
