package job

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
	"focus/rollout"
)

// warnOfUnreadTools stops the job if the row of a task declares tools that the model does not get, and that no code reads.
func (s *Source) warnOfUnreadTools(ctx context.Context, t rollout.Task) error {
	can := s.Env.Abilities()
	// A program gets the whole row, and sends its own tools.
	if len(t.Tools) == 0 || can.RowTools || s.Plan.hasProgram() || s.toolsChecked.Load() {
		return nil
	}
	// Many datasets describe the tools that their environment has itself.
	missing := slices.IndexFunc(t.Tools, func(tool rollout.ToolSchema) bool {
		return !slices.ContainsFunc(can.Tools, func(own rollout.ToolSchema) bool { return own.Name == tool.Name })
	})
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
	readers := []func(context.Context, string) (bool, error){s.Env.Abilities().ReadsColumn}
	for _, r := range s.Rewards {
		readers = append(readers, r.ReadsColumn)
	}
	for _, reads := range readers {
		if reads == nil {
			continue
		}
		if read, err := reads(ctx, column); read || err != nil {
			return read, err
		}
	}
	return false, nil
}
