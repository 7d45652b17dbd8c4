package view

import (
	"encoding/json"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/fault/secret"
	"focus/internal/text/lazyregexp"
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
func columnsOf(tree, mine []*dataset.Sample) *taskColumns {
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
		out.add(name, values[name], columnBytes/len(names), pictures)
	}
	return out
}

// add appends a column with about most bytes of its value.
func (all *taskColumns) add(name string, value gjson.Result, most int, pictures []rollout.Picture) {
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
	wrapped, _ := json.Marshal([]any{map[string]any{nameForMasking(name, value): shown}}) // the value was read from JSON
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

// factPath matches words and small numbers with . or = between them, such as Ada.tutor=Viktor.age=37. declared matches a
// name with parameters, as in def add(a, b).
var (
	factPath = lazyregexp.New(`^\p{Lu}?\p{Ll}{1,14}([.=](\p{Lu}?\p{Ll}{1,14}|\d{1,4}))+$`)
	declared = lazyregexp.New(`^[\w ]+\(.*\)`)
)

// nameForMasking returns the name by which a column is searched for secrets. In a job, `key` and `signature` mostly
// name credentials. In a task they are often a part of the problem, so their name alone does not mask a value that no
// credential looks like. A secret inside that value, as in password=abc, is still found.
func nameForMasking(name string, value gjson.Result) string {
	start := value.Str[:min(len(value.Str), columnBytes)]
	if name == "key" && factPath.MatchString(start) || name == "signature" && declared.MatchString(start) {
		return "value"
	}
	return name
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
