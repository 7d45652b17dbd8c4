package python

import (
	"context"
	"slices"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// absentColumns returns the columns that are null in the row of a task only because other rows have them.
func absentColumns(t rollout.Task) (absent []string) {
	if len(t.Original.Row) == 0 {
		return nil
	}
	own := gjson.ParseBytes(t.Original.Row).Map()
	for name, value := range gjson.ParseBytes(t.Row).ForEach {
		if _, has := own[name.Str]; !has && value.Type == gjson.Null {
			absent = append(absent, name.Str)
		}
	}
	return absent
}

// columnAnswer is the answer to the frame `reads`.
type columnAnswer struct{ Reads bool }

// namesColumn reports whether the code that was loaded as fn has a parameter for a column, or its name as a text.
func (k *code) namesColumn(ctx context.Context, fn, column string) (bool, error) {
	c, err := frame{Op: "reads", Fn: fn, Name: column}.call(importLimit, k.path)
	if err != nil {
		return false, err
	}
	var a columnAnswer
	err = k.host.do(ctx, c, &a)
	return a.Reads, err
}

// readsColumn implements [env.Abilities].ReadsColumn.
func (w *World) readsColumn(ctx context.Context, column string) (bool, error) {
	return w.namesColumn(ctx, w.fn, column)
}

// readsColumn implements [reward.Reward].ReadsColumn.
func (s *scorer) readsColumn(ctx context.Context, column string) (bool, error) {
	if !s.ReadsRow {
		return slices.Contains(s.Names, column), nil
	}
	return s.namesColumn(ctx, s.fn, column)
}
