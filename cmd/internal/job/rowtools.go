package job

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// warnOfUnreadTools stops the job if the row of a task declares tools that the model does not get, and that no code reads.
func (s *Source) warnOfUnreadTools(ctx context.Context, t rollout.Task) error {
	// A program gets the whole row, and sends its own tools.
	if len(t.Tools) == 0 || s.Plan.hasProgram() || s.toolsChecked.Load() {
		return nil
	}
	missing := wiring.UnshownTool(s.Env.Abilities(), t)
	if missing < 0 || s.toolsChecked.Swap(true) {
		return nil
	}
	column := s.toolsColumn(t)
	if read, err := s.readsColumn(ctx, column); read || err != nil {
		return err
	}
	advice := "Use an environment that has these tools"
	if s.inPython() {
		advice = "Give the class a method `operation(name, arguments)`, which runs one of them. If it has `schemas()`, that must return them"
	}
	s.Plan.Warnings.WarnAbout(notice.ToolsUnread, s.Plan.Source,
		fmt.Sprintf("%s: nothing reads the column %s, so the model does not get its tools, such as %s. %s; see `focus help tools-unread`", t.Origin, column, t.Tools[missing].Name, advice))
	return nil
}

// toolsColumn returns the column that has the tools of a task, as its row spells it.
func (s *Source) toolsColumn(t rollout.Task) string {
	named := s.Plan.Config.Tasks.Columns.Tools
	candidates := []string{"tools", "responses_create_params", "function"}
	if named != "" {
		head, _, _ := strings.Cut(named, ".")
		candidates = []string{named, head}
	}
	for _, candidate := range candidates {
		for name, value := range gjson.ParseBytes(t.Row).ForEach {
			if value.Type != gjson.Null && strings.EqualFold(strings.TrimSpace(name.Str), candidate) {
				return name.Str
			}
		}
	}
	return candidates[0]
}

// readsColumn reports whether the prompt, the ground truth, the environment or a reward is made from a column.
func (s *Source) readsColumn(ctx context.Context, column string) (bool, error) {
	c := s.Plan.Config.Tasks.Columns
	if strings.Contains(c.Prompt, "{"+column) || slices.Contains([]string{c.Prompt, c.System, c.Truth}, column) {
		return true, nil
	}
	return wiring.ReadsColumn(ctx, s.Env.Abilities(), s.Rewards, column)
}
