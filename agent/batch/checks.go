package batch

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"focus/env"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/parser"
	"focus/rollout"
)

// readBack checks that the chat template and the parser fit each other.
func (r *run) readBack(ctx context.Context) error {
	p := r.agent.Policy
	if r.model.ForTask != nil {
		own, err := r.model.ForTask(p, r.tasks.first)
		if err != nil {
			return wiring.Under("policy", err)
		}
		if own != nil {
			p = own
		}
	}
	wiring.ReadBack{
		Policy: p, Task: r.tasks.first, Agent: r.agent, Player: r.source.Player, ToolsVary: r.agent.Env.Abilities().ToolsVary,
		HasBuiltInParser: isBuiltInParser(r.agent.Parser), HasOneReply: r.hasOneReply,
		Warnings: r.warnings, SkipsTrial: slices.Contains(r.job.IgnoreWarnings, notice.TemplateFails.Name),
	}.Run(ctx)
	return nil
}

func (r *run) hasOneReply() bool {
	return r.source.Single || wiring.HasOneReply(r.agent.Env.Abilities(), r.source.Player)
}

// isBuiltInParser reports whether a parser comes with focus, and is meant to return only the answer.
func isBuiltInParser(p parser.Parser) bool {
	return parser.Unnamed(p) || packageOf(p) == "focus/parser" && !slices.Contains(p.Abilities().Kinds, rollout.ActionTokenChunk)
}

// namesNoMistake reports whether an environment never names the turn of a mistake. The built-in ones do not say so in
// their abilities, because a wrapper that names turns would pass that on.
func namesNoMistake(e env.Env) bool {
	return e.Abilities().NoMistakeTurn || slices.Contains([]string{"focus/env/reply", "focus/env/countdown", "focus/env/notes"}, packageOf(e))
}

// packageOf returns the path of the package that declares the type of a part.
func packageOf(part any) string {
	t := reflect.TypeOf(part)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath()
}

// warnOfUnreadTools stops the job if a task declares tools that the model does not get, and that no code reads.
func (f *feed) warnOfUnreadTools(ctx context.Context, t rollout.Task) error {
	can := f.run.agent.Env.Abilities()
	missing := wiring.UnshownTool(can, t)
	if missing < 0 || f.areToolsChecked || f.isMade {
		return nil
	}
	f.areToolsChecked = true
	if read, err := wiring.ReadsColumn(ctx, can, f.run.source.Rewards, "tools"); read || err != nil {
		return err
	}
	f.run.warnings.Warn(notice.ToolsUnread, fmt.Sprintf("task %s: the model does not get its Tools, such as %s. "+
		"Use an environment that has these tools, or the ability RowTools; see `focus help tools-unread`", t.ID, t.Tools[missing].Name))
	return nil
}
