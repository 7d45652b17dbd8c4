package cmd_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"focus/cmd"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// walkingJob returns a tree in which the model calls one of the tools that it is shown, and otherwise writes notes. The
// tool `walk` has so many calls in a round, unless that is 0. The reward counts the calls that have run.
func walkingJob(t *testing.T, roundCalls int) cmd.Job {
	j := talkJob(t)
	walk := func(_ context.Context, c env.Call[int], _ struct{}) (env.Effect[int], error) {
		return env.Effect[int]{State: c.State + 1, Result: fmt.Sprint("field ", c.State, strings.Repeat(" grass", 60))}, nil
	}
	j.Agent.Env = checked(env.NewToolEnv(env.ToolConfig[int]{
		Tools:  []env.Tool[int]{env.NewTool("walk", "Go one field.", walk)},
		Open:   func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, nil, nil },
		Nudge:  "Go on.",
		Score:  func(fields int) float64 { return float64(fields) },
		Limits: env.Limits{RoundCalls: roundCalls},
	}))
	j.Agent.Policy = scripted.NewWindow(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		const call = "<tool_call>\n" + `{"name": %q, "arguments": %s}` + "\n</tool_call><|im_end|>"
		text, lot := c.Text(), uint64(c.Sampling.Seed)%4
		switch {
		case lot == 0 && strings.Contains(text, `"drop_messages"`):
			return scripted.Encode(fmt.Sprintf(call, "drop_messages", `{"from": 1, "to": 2}`)), nil
		case lot == 0 && strings.Contains(text, `"recall"`):
			return scripted.Encode(fmt.Sprintf(call, "stored", "{}")), nil
		case strings.Contains(text, "Go one field.") && !strings.HasSuffix(text, "</tool_call>"):
			whole := fmt.Sprintf(call, "walk", "{}")
			_, begun, _ := strings.Cut(text[strings.LastIndex(text, "<|im_start|>"):], "assistant\n")
			return scripted.Encode(strings.TrimPrefix(whole, begun)), nil
		}
		return scripted.Encode(fmt.Sprint("Fields: ", lot, "<|im_end|>")), nil
	}, 4400)
	j.Agent.MaxSteps = 14
	j.Agent.MaxTokens = 100
	j.Search = search.Pairs{Roots: 2, Steps: 4}
	return j
}

func removeManager(j *cmd.Job) { j.Agent.Context = nil }

type countedManager struct {
	contexts.Manager
	*calls
}

func (m countedManager) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a contexts.Agent, turn contexts.Ending) (contexts.Applied, error) {
	m.Add(1)
	return m.Manager.Apply(ctx, rs, action, a, turn)
}

// timedManager runs Compact in a goroutine, as a time limit does.
type timedManager struct {
	contexts.Manager
	*calls
}

func (m timedManager) Compact(ctx context.Context, c contexts.Compaction) (res contexts.Result, err error) {
	m.Add(1)
	var all sync.WaitGroup
	all.Go(func() { res, err = m.Manager.Compact(ctx, c) })
	all.Wait()
	// The turns are left out, and are still trained.
	res.Turns = nil
	return res, err
}

func managerRow(name string, roundCalls int, bare contexts.Manager, concrete ...contexts.Manager) partRow[contexts.Manager] {
	return partRow[contexts.Manager]{name: name, make: func(t *testing.T) (cmd.Job, contexts.Manager, []contexts.Manager) {
		if _, compacts := contexts.CompactorOf(bare); compacts {
			return walkingJob(t, roundCalls), bare, append(slices.Clip(concrete), timedManager{bare, new(calls)})
		}
		return walkingJob(t, roundCalls), bare, concrete
	}}
}

func managers() partKind[contexts.Manager] {
	segments := contexts.Segments{Tokens: 40}
	recent := checked(contexts.NewKeepRecent(2, contexts.Turns{Every: 3}))
	mask := checked(contexts.NewMaskObservations(contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1)}))
	notes := checked(contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.StateCounter{}}))
	full := checked(contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 99}}))
	prefix := checked(contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{}))
	early := checked(contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{BackgroundTokens: 900}))
	tools := checked(contexts.NewContextTools())
	workspace := checked(contexts.NewWorkspace(env.MemoryConfig{}))
	whole := managerRow("append only", 0, contexts.AppendOnly{}, struct{ contexts.AppendOnly }{})
	whole.isDefault = true
	list := managerRow("a list that compacts", 0, checked(contexts.Combine(mask, full)))
	list.refusal = "embeds a list"
	return partKind[contexts.Manager]{
		put:      func(j *cmd.Job, m contexts.Manager) { j.Agent.Context = m },
		remove:   removeManager,
		embed:    func(m contexts.Manager) contexts.Manager { return struct{ contexts.Manager }{m} },
		override: func(m contexts.Manager, n *calls) contexts.Manager { return countedManager{m, n} },
		rows: []partRow[contexts.Manager]{
			whole,
			managerRow("segments", 0, segments, struct{ contexts.Segments }{segments}),
			managerRow("keep recent", 0, recent, struct{ contexts.KeepRecent }{recent}),
			managerRow("mask", 0, mask, struct{ *contexts.MaskObservations }{mask}),
			managerRow("summarize on a counter", 3, notes, struct{ *contexts.Summarize }{notes}, &struct{ contexts.Summarize }{*notes}),
			managerRow("summarize a full context", 0, full, struct{ *contexts.Summarize }{full}),
			managerRow("a literal", 0, &contexts.Summarize{}),
			managerRow("prefix summary", 0, prefix, struct{ *contexts.PrefixSummary }{prefix}),
			managerRow("in the background", 0, early, struct{ *contexts.PrefixSummary }{early}),
			managerRow("context tools", 0, tools, struct{ *contexts.ContextTools }{tools}),
			managerRow("workspace", 0, workspace, struct{ *contexts.Workspace }{workspace}),
			managerRow("a list of tools", 0, checked(contexts.Combine(segments, workspace))),
			list,
		},
	}
}

type countedTrigger struct {
	contexts.Trigger
	*calls
}

func (c countedTrigger) Fires(in contexts.TriggerInput) bool {
	c.Add(1)
	return c.Trigger.Fires(in)
}

func triggers() partKind[contexts.Trigger] {
	row := func(name string, roundCalls int, bare contexts.Trigger, concrete ...contexts.Trigger) partRow[contexts.Trigger] {
		return partRow[contexts.Trigger]{name: name, make: func(t *testing.T) (cmd.Job, contexts.Trigger, []contexts.Trigger) {
			return walkingJob(t, roundCalls), bare, concrete
		}}
	}
	tokens := contexts.PromptTokens{Max: 2000}
	either := contexts.NewAnyOf(tokens, contexts.StateCounter{})
	return partKind[contexts.Trigger]{
		put: func(j *cmd.Job, trigger contexts.Trigger) {
			j.Agent.Context = checked(contexts.NewSummarize(contexts.SummarizeConfig{Trigger: trigger}))
		},
		remove:   removeManager,
		embed:    func(trigger contexts.Trigger) contexts.Trigger { return struct{ contexts.Trigger }{trigger} },
		override: func(trigger contexts.Trigger, n *calls) contexts.Trigger { return countedTrigger{trigger, n} },
		rows: []partRow[contexts.Trigger]{
			row("prompt tokens", 0, tokens, struct{ contexts.PromptTokens }{tokens}),
			row("the default of tokens", 0, contexts.PromptTokens{}, struct{ contexts.PromptTokens }{}),
			row("turns", 0, contexts.Turns{Every: 3}, struct{ contexts.Turns }{contexts.Turns{Every: 3}}),
			row("a counter", 3, contexts.StateCounter{}, struct{ contexts.StateCounter }{}),
			row("a state", 0, contexts.OnState(func(fields int) bool { return fields == 9 })),
			row("any of", 5, either, struct{ contexts.AnyOf }{either}),
			row("any of, with turns", 0, contexts.NewAnyOf(tokens, contexts.Turns{Every: 2})),
		},
	}
}
