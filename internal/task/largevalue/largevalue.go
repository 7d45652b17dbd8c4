// Package largevalue takes the large values out of a task's ground truth and columns, and puts them back.
//
// A rollout with a hundred folds has a hundred rows, and each row describes the task. So a document in a column must
// not be copied for each row.
//
//  1. A reference {"sha256": HASH} takes the place of each large value.
//  2. Only the list of places says what is a reference. So a user's value with the same form is never read as one.
//  3. [Task.Join] after [Task.Cut] gives the same JSON, without white space.
package largevalue

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/tidwall/gjson"
)

// Bytes is the size from which a value is large, as compact JSON.
const Bytes = 4 << 10

// Task has the parts of a task that can be large.
type Task struct {
	Truth, Meta json.RawMessage
	// Places has the path of each reference: ["truth"], or ["meta", COLUMN].
	Places [][]string
}

// Value is a large value as JSON, with its hash.
type Value struct {
	SHA256 string
	JSON   []byte
}

// Bytes implements [focus/rollout.PictureFile], so that a store of pictures can write the value.
func (v Value) Bytes() ([]byte, error) { return v.JSON, nil }

// Cut returns the task with references in place of its large values, and these values in the order of Places.
func (t Task) Cut() (Task, []Value) {
	if len(t.Truth) < Bytes && len(t.Meta) < Bytes {
		return t, nil
	}
	var values []Value
	var places [][]string
	t.Truth, t.Meta = compact(t.Truth), compact(t.Meta)
	t = t.replace(func(place []string, value []byte) []byte {
		if len(value) < Bytes {
			return value
		}
		sum := sha256.Sum256(value)
		hash := hex.EncodeToString(sum[:])
		values = append(values, Value{hash, value})
		places = append(places, place)
		return []byte(`{"sha256":"` + hash + `"}`)
	})
	t.Places = places
	return t, values
}

// Join returns the task with its values in place of the references. read returns the value with a hash.
func (t Task) Join(read func(sha256 string) ([]byte, error)) (Task, error) {
	var err error
	found := 0
	whole := t.replace(func(place []string, value []byte) []byte {
		listed := slices.ContainsFunc(t.Places, func(p []string) bool { return slices.Equal(p, place) })
		if !listed || err != nil {
			return value
		}
		found++
		value, err = read(gjson.GetBytes(value, "sha256").Str)
		return value
	})
	if err == nil && found != len(t.Places) {
		err = fmt.Errorf("the task lists %d large values, and has %d of them", len(t.Places), found)
	}
	whole.Places = nil
	return whole, err
}

// replace returns the task with the result of with for the ground truth and for each column.
func (t Task) replace(with func(place []string, value []byte) []byte) Task {
	if json.Valid(t.Truth) {
		t.Truth = with([]string{"truth"}, t.Truth)
	}
	if !bytes.HasPrefix(t.Meta, []byte("{")) || !json.Valid(t.Meta) {
		return t
	}
	columns := gjson.Parse(unsafe.String(&t.Meta[0], len(t.Meta))) // ParseBytes would copy it
	uses := map[string]int{}
	for name := range columns.ForEach {
		uses[name.Str]++
	}
	var meta []byte
	done := 0
	for name, value := range columns.ForEach {
		// A place must name one column, and in the same way for each reader of JSON.
		if uses[name.Str] > 1 || strings.ContainsRune(name.Str, utf8.RuneError) {
			continue
		}
		end := value.Index + len(value.Raw)
		meta = append(meta, t.Meta[done:value.Index]...)
		meta = append(meta, with([]string{"meta", strings.Clone(name.Str)}, t.Meta[value.Index:end])...)
		done = end
	}
	t.Meta = append(meta, t.Meta[done:]...)
	return t
}

// compact leaves a text that is no JSON as it is. Whoever writes it reports that.
func compact(text json.RawMessage) json.RawMessage {
	var out bytes.Buffer
	if json.Compact(&out, text) != nil {
		return text
	}
	return out.Bytes()
}
