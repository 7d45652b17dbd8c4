package rowfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/jsontext"
)

var errNoParts = errors.New("tasks.split chooses from a folder, a dataset on the hub or a JSON object with lists of rows, and this file has no such parts: remove it")

// unwrapping calls read to read a JSON file. If the file turns out to be a single object, it passes on the rows inside
// that object instead.
func (r Reader) unwrapping(read func(Reader) error) error {
	var first Row
	rows := 0
	// The first row is held back until a second one shows that it is not the whole file.
	delayed := r
	delayed.Use = func(row Row) error {
		rows++
		switch {
		case rows == 1:
			first = Row{row.Kind, row.At, bytes.Clone(row.Text)}
			return nil
		case r.Key != "":
			return errNoParts
		case rows == 2:
			if err := r.Use(first); err != nil {
				return err
			}
		}
		return r.Use(row)
	}
	err := read(delayed)
	if rows != 1 {
		return err
	}
	if err != nil {
		return cmp.Or(r.Use(first), err)
	}
	return r.unwrap(first)
}

// unwrap passes on the rows in the only object of a file, or that object if it is a row itself.
func (r Reader) unwrap(only Row) error {
	if _, err := jsontext.Compact(string(only.Text)); err != nil {
		return r.Use(only) // the object is no valid JSON, and the caller reports it as a bad row
	}
	object := gjson.ParseBytes(only.Text)
	lists, withPrompts := r.listsOf(object)
	if r.Key != "" {
		if len(lists) == 0 {
			return errNoParts
		}
		if !slices.Contains(lists, r.Key) {
			return fmt.Errorf("tasks.split: the file has no list %q, only %s", r.Key, strings.Join(lists, ", "))
		}
		return r.useAll(object.Get(gjson.Escape(r.Key)))
	}
	if r.isRow(object) {
		// In {"prompt": …, "shots": [{"prompt": …}]}, the list may be only the examples of one task.
		if len(withPrompts) > 0 {
			r.noteUnreadList(withPrompts[0])
		}
		return r.Use(only)
	}
	if r.isRowsByName(object) {
		r.Note("the file is one object, and each of its values is read as a row")
		return r.useAll(object)
	}
	if len(lists) == 0 {
		return r.Use(only)
	}
	// In {"level": 1, "doors": [{"x": 1}]}, nothing shows that the list has tasks.
	if r.PromptOptional && len(withPrompts) == 0 && !slices.Contains(lists, "train") {
		r.noteUnreadList(lists[0])
		return r.Use(only)
	}
	// In {"tags": [{"x": 1}], "examples": [{"input": …}]}, only the second list can have tasks.
	if len(withPrompts) > 0 {
		lists = withPrompts
	}
	key := lists[0]
	if slices.Contains(lists, "train") {
		key = "train"
	} else if len(lists) > 1 {
		// Between "test" and "dev", a guess could train on the tasks that are kept for evaluation.
		return fmt.Errorf("the file is one object with the lists %s: name the one with the tasks in tasks.split", strings.Join(lists, ", "))
	}
	r.Note(fmt.Sprintf("the rows are those in the list %s, and the rest of the file is left out; tasks.split: %[1]s confirms this", key))
	return r.useAll(object.Get(gjson.Escape(key)))
}

func (r Reader) noteUnreadList(key string) {
	r.Note(fmt.Sprintf("the whole file is read as one task; tasks.split: %s reads the rows in that list instead", key))
}

// listsOf returns the keys under which a JSON object has a list of objects. withPrompts has the keys whose list begins
// with an object that has a prompt.
func (r Reader) listsOf(object gjson.Result) (lists, withPrompts []string) {
	for key, v := range object.ForEach {
		if first := v.Get("0"); v.IsArray() && first.IsObject() {
			lists = append(lists, key.Str)
			if r.isRow(first) {
				withPrompts = append(withPrompts, key.Str)
			}
		}
	}
	return lists, withPrompts
}

// isRow reports whether a value is an object with a column for the prompt.
func (r Reader) isRow(v gjson.Result) bool {
	for key := range v.ForEach {
		if v.IsObject() && r.IsPrompt(key.Str) {
			return true
		}
	}
	return false
}

// isRowsByName reports whether an object has several values, and each of them is an object with a prompt.
func (r Reader) isRowsByName(object gjson.Result) bool {
	n := 0
	for _, v := range object.ForEach {
		n++
		if !r.isRow(v) {
			return false
		}
	}
	return n > 1
}

func (r Reader) useAll(rows gjson.Result) error {
	n := 0
	for _, v := range rows.ForEach {
		n++
		if err := r.Use(Row{Item, n, []byte(v.Raw)}); err != nil {
			return err
		}
	}
	return nil
}
