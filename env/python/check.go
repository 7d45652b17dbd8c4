package python

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
	"focus/rollout"
)

// check refuses tasks if the function asks for columns that no row has. If only some rows lack
// a column, the function gets its default or None for them. It also refuses a cell that does not fit its type hint.
func (s *scorer) check(tasks []rollout.Task) error {
	if len(tasks) == 0 {
		return nil
	}
	s.noteOutputColumn(tasks)
	s.notePicturesColumn(tasks)
	s.notePartColumns(tasks)
	if !s.checked.Load() {
		if err := s.checkColumns(tasks); err != nil {
			return err
		}
		s.checked.Store(true)
		s.reportClash(tasks[0])
	}
	for _, t := range tasks {
		// The call has a time limit of its own, and ends with the host.
		if err := s.checkCells(context.Background(), s.fn, t); err != nil {
			return fmt.Errorf("%s: %w", rowOf(t), err)
		}
		for _, name := range s.Truths {
			if len(t.Truth) == 0 && gjson.GetBytes(columns(t), name).Type == gjson.Null {
				s.warn(notice.RewardParameter, "truth", "%s has no correct answer, so %s would be None. Remove the row, or name its column in tasks.columns.truth. "+
					"If the reward expects such rows, write `warnings: {reward-parameter: ignore}`", rowOf(t), name)
			}
		}
	}
	return nil
}

// reportClash says what a parameter gets that is named like one column, while the job names another as the truth.
func (s *scorer) reportClash(t rollout.Task) {
	named := t.Original.TruthColumn
	switch {
	case named == "" || s.Answer == "" || slices.Contains(s.Names, named) || !gjson.GetBytes(columns(t), s.Answer).Exists():
	case s.Convention == "plain" || s.Answer == "ground_truth":
		s.warn(notice.RewardGuess, "clash", "the parameter %s gets the column %q (tasks.columns.truth), not the column of its own name. A parameter `row` gets all columns", s.Answer, named)
	default:
		s.warn(notice.RewardParameter, "clash", "as in %s, the parameter %s gets the column of its own name, not %q (tasks.columns.truth). Rename it to ground_truth to get that one", s.Convention, s.Answer, named)
	}
}

func (s *scorer) checkColumns(tasks []rollout.Task) error {
	for _, asks := range []struct {
		names  []string
		truth  bool
		advice string
	}{
		{s.neededColumns(), false, "Rename the parameter, or give it a default value. If another function is the reward, set `name`"},
		{s.Truths, true, "Name the column with the correct answer in tasks.columns.truth"},
	} {
		missing := slices.DeleteFunc(slices.Clone(asks.names), func(name string) bool {
			return slices.ContainsFunc(tasks, func(t rollout.Task) bool {
				return asks.truth && (len(t.Truth) > 0 || gjson.GetBytes(t.Row, "reward_model.ground_truth").Exists()) ||
					gjson.GetBytes(columns(t), name).Exists()
			})
		})
		if len(missing) > 0 {
			have := slices.Sorted(maps.Keys(gjson.ParseBytes(columns(tasks[0])).Map()))
			return fmt.Errorf("%s%s asks for %s, which no row has; %s has %s. %s", s.Name, s.Parameters,
				strings.Join(missing, " and "), rowOf(tasks[0]), cmp.Or(strings.Join(have, ", "), "no columns"), asks.advice)
		}
	}
	return nil
}
