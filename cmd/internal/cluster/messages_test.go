package cluster

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Package exact leaves out unexported fields, so a new one in a task or a row would be lost without an error.
func TestEveryFieldOfAMessageIsSent(t *testing.T) {
	var lost []string
	seen := map[reflect.Type]bool{reflect.TypeFor[time.Time](): true}
	var walk func(reflect.Type)
	walk = func(of reflect.Type) {
		if seen[of] {
			return
		}
		seen[of] = true
		switch of.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			walk(of.Elem())
		case reflect.Interface, reflect.Func, reflect.Chan:
			lost = append(lost, of.String())
		case reflect.Struct:
			for f := range of.Fields() {
				if f.IsExported() {
					walk(f.Type)
				} else {
					lost = append(lost, of.String()+"."+f.Name)
				}
			}
		}
	}
	for _, message := range []any{hello{}, welcome{}, filePart{}, status{}, grant{}, work{}, delivery{}, result{}, returned{}} {
		walk(reflect.TypeOf(message))
	}
	assert.Equal(t, []string{
		"rollout.PictureFile", "dataset.Sample.infoText", "dataset.Sample.task", "dataset.Sample.source", "dataset.Sample.marks",
		"dataset.Rows.unplayed", "dataset.Rows.memory", "dataset.Rows.prefixes", "dataset.Rows.files", "engine.Streak.last", "engine.Streak.groups", "engine.Streak.differingReplays",
	}, lost, "only readers set infoText and task, memory, prefixes and marks are no data, and pictures travel by themselves, and the owner knows the group; result.Unplayed and result.Failure have the others")
}
