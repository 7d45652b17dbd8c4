package main

import (
	"context"
	"regexp"

	contexts "focus/context"
	"focus/rollout"
)

var comment = regexp.MustCompile(`\n#.*`)

// trim removes the comments from tool results.
type trim struct{ contexts.Base }

func (trim) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	for i, m := range c.Messages {
		if m.Role == rollout.RoleTool {
			c.Messages[i].Content = comment.ReplaceAllString(m.Content, "")
		}
	}
	return contexts.Result{Messages: c.Messages}, nil
}

func newManager() (contexts.Manager, error) {
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}, MaxFolds: 1})
	if err != nil {
		return nil, err
	}
	return contexts.Combine(contexts.Segments{Tokens: 8}, trim{contexts.Base{Trigger: contexts.Turns{Every: 2}}}, notes)
}
