package python

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"focus/env"
	"focus/env/internal/timelimit"
	"focus/internal/config/defaults"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replay"
	"focus/rollout"
)

// causeToolRaised is the cause when a tool of the user raised an exception. The model reads
// the message of the exception, and the episode goes on.
const causeToolRaised = "tool_raised"

// World is an environment that is written in Python. The zero value is not usable; [Host.Env] makes one.
type World struct {
	// Whole says that no rollout branches in the middle. Then nothing is copied or watched, and [EnvConfig].SplitGroups
	// applies. With that key, load a reward that reads the sessions before the first one is opened.
	Whole bool
	// Starts says that rollouts share given turns. Their session is copied if the job or the class vouches for that.
	Starts bool
	// Folds says that conversations are rewritten. Sessions then replay themselves, which a search does not count
	// as tool calls. If the agent replayed them, a job with such a budget would get other trees than its stored runs.
	Folds bool
	// TasksWanted is how many tasks an endless task set must have at least.
	TasksWanted int

	*code
	cfg  EnvConfig
	seed int64
	fn   string
	// limit is the time limit of one call.
	limit time.Duration
	// ledger compares the steps of all sessions.
	ledger blame.Ledger
	// replayRule has the key ignore.
	replayRule replay.Rule
	// rules check the actions and limit the results, as in every environment with tools. It is
	// nil before the probe.
	rules *env.ToolEnv[*session]
	// loaded is the worker's answer.
	loaded loadedEnvironment
	// usual has the tools of a session until it names others, which lists has.
	usual *toolList
	lists toolLists

	// paidByStep and paidAtEnd say that step and get_reward have given a reward other than 0.
	paidByStep, paidAtEnd atomic.Bool
	// nones counts the calls of get_reward that have returned None, and hasOutcome says that one has given a number.
	nones      atomic.Int64
	hasOutcome atomic.Bool
	// copyRefused says that a worker has found state outside the objects, or could not copy one.
	copyRefused atomic.Bool
	// openingChecked says that a row without a prompt was not refused.
	openingChecked atomic.Bool
	// saidNoSplit tells the user once that split_groups has no effect.
	saidNoSplit sync.Once

	mu sync.Mutex
	// tried says that a task was opened, and copies that a fork asks the worker for a copy.
	tried, copies bool
	// withoutCalls says that no parser reads the calls of the model.
	withoutCalls bool
}

// loadedEnvironment is the answer to the `load` of an environment.
type loadedEnvironment struct {
	Convention, Name string
	// Replies is "text" or "tools".
	Replies string
	// Text is [EnvConfig].Text, or the default of the convention.
	Text  string
	Tools []rollout.ToolSchema
	// Unchecked names the tools that check their arguments themselves.
	Unchecked []string
	// ToolsVary says that a session may name tools which Tools lacks, and RowTools that it names those of its task.
	ToolsVary bool `json:"tools_vary"`
	RowTools  bool `json:"row_tools"`
	// Relays, unless it is nil, are the tools that the model sees in place of Tools.
	Relays *[]rollout.ToolSchema
	// RelaysReply says that one relayed call has all calls of a reply.
	RelaysReply bool `json:"relays_reply"`
	// Tasks is "rows", "own" or "seeds".
	Tasks string
	Count int
	// Either says that `reset` takes columns and also works without any, so both rows and seeds are tasks.
	Either bool
	// Observes says that the environment can give a first observation.
	Observes bool
	// Scored says that the environment gives rewards.
	Scored bool
	Async  bool
	// Branching is what the class says of its branches, or empty.
	Branching string
	// SplitGroups is the attribute split_groups of the class, or nil.
	SplitGroups *bool `json:"split_groups"`
	// Unused are public methods that are no tools, and that the class does not call.
	Unused []string
	// IgnoresReward says why nothing calls the method get_reward of the class, or is empty.
	IgnoresReward string `json:"ignores_reward"`
	// AddsReward says that the class has `step`, and that get_reward is called too, which it does not declare.
	AddsReward bool `json:"adds_reward"`
	// Closes says that the class has a method close that is no tool.
	Closes bool
	// Guesses are warnings about what the class leaves undeclared.
	Guesses []string
}

// Env returns an environment of the user. Data sets that are made at random depend on seed. [env.Abilities].Probe loads it.
func (h *Host) Env(c EnvConfig, seed int64) *World {
	c.Limits.ResultBytes = cmp.Or(c.Limits.ResultBytes, c.ResultBytes)
	return &World{code: h.code("env", c.Path, c.Threads, c.Outages), cfg: defaults.Fill(c), seed: seed}
}

// Abilities implements [env.Env].
func (w *World) Abilities() env.Abilities {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := env.Abilities{Probe: w.probe, Tools: w.shownTools(), Score: w.score, MistakeTurn: w.mistakeTurn, ObservationHash: w.hash, Unscored: w.fn != "" && !w.loaded.Scored}
	a.ToolsVary, a.RowTools = w.loaded.ToolsVary, w.loaded.RowTools
	if w.isMessageEnv() && !a.ToolsVary {
		// The cookbook reads calls for each class, because one can describe its tools in its own words.
		a.ToolsVary = !w.withoutCalls
		a.WithoutToolCalls = w.fallBackToText
	}
	a.Metrics = w.metrics
	a.Close = w.close
	a.ReadsColumn = w.readsColumn
	a.ScoreFailure = w.scoreFailure
	a.Moves = w.loaded.Replies == "text"
	// No tool runs in the final turn, so it changes nothing that get_reward or a reward finds in the object. Plain
	// functions have no object, and they alone give no first observation.
	a.IgnoresFinalAnswer = !a.Moves && w.loaded.Observes
	a.Text = w.loaded.Text
	a.OneMove = w.loaded.Convention == "reasoning-gym" || w.loaded.Convention == "verifiers"
	if w.copies || w.Folds && !w.Whole {
		a.Fork = w.fork
		a.ForkReplays = w.forkReplays
	}
	a.PlayOnce = *w.cfg.PlayOnce && !w.host.sessions.read()
	a.WritesPrompt = w.loaded.Observes
	if w.loaded.Tasks == "rows" || w.loaded.Either {
		a.CheckTask = w.checkTask
	}
	if w.loaded.Tasks == "seeds" || w.loaded.Either {
		a.Task = w.seeded
	}
	if w.loaded.Tasks == "own" {
		a.List = w.list
	}
	return a
}

// probe loads the environment in all workers.
func (w *World) probe(ctx context.Context) (err error) {
	w.replayRule, err = replay.Compile(w.cfg.Ignore)
	if err != nil {
		return fmt.Errorf("ignore: %w", err)
	}
	w.fn, w.limit = w.host.name("env"), w.host.limit(w.cfg.Limits.CallTime)
	w.unchosen = w.unchosen && w.cfg.Limits.CallTime == 0
	if w.unchosen {
		w.limit = w.host.job.cfg.Limit // an object has the safety limit of a file
	}
	f := frame{Fn: w.fn, Kind: "environment", Name: w.cfg.Name, Convention: w.cfg.Convention, Args: w.cfg.Args, Seed: w.seed}
	f.Watch = !w.Whole && w.cfg.Branching == ""
	f.Watch = f.Watch && !w.host.inCaller() // the hooks of the watch would stay in the user's process
	f.Text = &w.cfg.Text
	f.Count = w.TasksWanted
	if err := w.load(ctx, f, &w.loaded); err != nil {
		return err
	}
	w.host.expectClose(w.limit)
	w.async = w.loaded.Async
	if w.blocksCaller() && w.cfg.Limits.CallTime != 0 {
		return fmt.Errorf("limits.call_time: %s runs in your Python process, where focus cannot end a plain function. For a time limit, make it async, or put it into a file", w.cfg.Path)
	}
	w.warnOfUnusedLimit()
	w.describe()
	limits := w.cfg.Limits
	limits.CallTime = timelimit.Own
	w.usual = w.newToolList(w.loaded.Tools, w.loaded.Unchecked)
	c := env.ToolConfig[*session]{
		Name: w.cfg.Path, Open: w.open, Limits: limits, Tools: w.usual.run,
		Offer: func(s *session) []env.Tool[*session] { return s.tools.run },
		Reply: func(ctx context.Context, c env.Call[*session], reply string) (env.Effect[*session], error) {
			effect, err := c.State.step(ctx, frame{Text: &reply})
			if e, ok := broken(err); ok {
				return c.State.broke(ctx, e), nil
			}
			if effect.Done && w.loaded.Replies == "tools" {
				effect.Stop = rollout.StopAnswered
			}
			return effect, ofOwnCode(err)
		},
	}
	if w.rules, err = env.NewToolEnv(c); err != nil {
		return err
	}
	switch w.loaded.Tasks {
	case "own":
		first, err := w.list(ctx, 0, 0, 1)
		if err != nil || len(first) == 0 {
			return err
		}
		return w.try(ctx, first[0])
	case "seeds":
		err := w.try(ctx, w.seeded(0, 0))
		if e, ok := errors.AsType[*Error](err); ok && e.kind == kindRaised && w.loaded.Either {
			return nil // `reset` may miss a column, so the first task of the job decides
		}
		return err
	}
	return nil // the first task from a file is tried
}

// tool returns a tool that the worker runs.
func (w *World) tool(schema rollout.ToolSchema) env.Tool[*session] {
	return env.WriteTool(schema, func(ctx context.Context, c env.Call[*session], arguments json.RawMessage) (env.Effect[*session], error) {
		effect, err := c.State.step(ctx, frame{Call: &toolCall{schema.Name, arguments}})
		e, ok := errors.AsType[*Error](err)
		if ok && e.kind == kindRaised {
			return c.State.broke(ctx, e), nil // get_reward raised: the worker shows a tool's own exception to the model
		}
		if ok && e.kind == kindLimit && w.unchosen {
			return c.State.truncate(schema.Name, e), nil
		}
		// The tool has ignored its time limit, as with 9**9**9**9. That is the model's mistake, so the rewards of
		// the job score the rollout. Only the environment cannot, because its object is gone.
		if ok && e.killed {
			return c.State.endWithoutScore(ctx, e), nil
		}
		if ok && e.kind == kindLimit {
			w.warn(notice.TimeLimit, "late", "the tool %s took over %s (python.limit, or env.limits.call_time), which counts as a mistake of the model", schema.Name, w.limit)
			return effect, &env.Refusal{Cause: env.CauseToolTimeout, Text: fmt.Sprintf("%s took over %s", schema.Name, w.limit)}
		}
		return effect, err
	})
}

// describe tells the user which methods the model can call.
func (w *World) describe() {
	var tools []string
	for _, t := range w.shownTools() {
		tools = append(tools, t.Name)
	}
	if w.loaded.RowTools {
		tools = append(tools, "the tools of each task's row, which `operation` runs")
	} else if len(tools) == 0 && w.loaded.ToolsVary {
		tools = append(tools, "the tools that the class names for each task")
	}
	name, game := w.loaded.Name, w.loaded.Replies == "text"
	w.warnOfGuesses(notice.EnvConvention, w.loaded.Guesses)
	if slices.Contains(tools, "close") && w.loaded.Relays == nil {
		w.say("%s.close is a tool. To release what a rollout holds, write a method __exit__", name)
	} else if w.loaded.Closes && !game {
		w.say("%s.close runs when a rollout has ended. With env.convention: trl it is a tool instead", name)
	}
	switch {
	case game && len(tools) == 0:
		w.say("the model has no tools, and its replies go to %s", name)
	case len(tools) == 0:
		w.say("%s has no tools", name)
	case !game:
		w.say("the model can call %s", strings.Join(tools, ", "))
	default:
		w.say("the model can call %s, and its other replies go to the method `step`. To choose other tools, give %s an attribute `tools`", strings.Join(tools, ", "), name)
	}
	if w.cfg.Text == "" && w.loaded.Text == env.TextReply {
		w.say("step gets the whole reply with its reasoning, as in the loop of its package. For the answer alone, set env.text: answer")
	}
	if why := w.loaded.IgnoresReward; why != "" {
		w.warn(notice.EnvConvention, "get_reward", "%s.get_reward is not called, because %s. Only the rewards of the method `step` count", name, why)
	}
	if len(w.loaded.Unused) > 0 {
		w.say("the model cannot call %s. If it should, list its tools in the class: tools = [%q]", strings.Join(w.loaded.Unused, ", "), w.loaded.Unused[0])
	}
}

// noteRewards warns once both step and get_reward have given a reward. get_reward may just return the sum of the
// steps, which would then count twice.
func (w *World) noteRewards(a stepped) {
	w.noteOutcome(a)
	if !w.loaded.AddsReward {
		return
	}
	if a.Reward != nil && *a.Reward != 0 {
		w.paidByStep.Store(true)
	}
	if a.Outcome != nil && *a.Outcome != 0 {
		w.paidAtEnd.Store(true)
	}
	if w.paidByStep.Load() && w.paidAtEnd.Load() {
		w.warn(notice.RewardsAdded, "added", "both step and get_reward of %s give rewards, so one may count twice. To add both, write `add_get_reward = True` in the class. To count only those of step, write False", w.loaded.Name)
	}
}

// ownTask is a task that an environment has made.
type ownTask struct {
	ID       any
	Messages []message
	Row      json.RawMessage
}

// tasksAnswer is the answer to the frame `tasks`.
type tasksAnswer struct {
	Tasks []ownTask
}

// list returns tasks that the environment has itself.
func (w *World) list(ctx context.Context, seed int64, offset, count int) ([]rollout.Task, error) {
	if count == 0 {
		count = w.loaded.Count - offset
	}
	f := frame{Op: "tasks", Fn: w.fn, Offset: offset, Count: count}
	c, err := f.call(importLimit, w.cfg.Path)
	if err != nil {
		return nil, err
	}
	var a tasksAnswer
	if err := w.host.do(ctx, c, &a); err != nil {
		return nil, w.marked(located(w.cfg.Path, err), nil)
	}
	out := make([]rollout.Task, len(a.Tasks))
	for i, t := range a.Tasks {
		id := fmt.Sprintf("%s-%v", w.loaded.Name, t.ID)
		messages, _, err := readMessages(t.Messages, nil, nil)
		if err != nil {
			return nil, fmt.Errorf("%s: task %v: %w", w.cfg.Path, t.ID, err)
		}
		out[i] = rollout.Task{
			ID: rollout.TaskID(id), Family: w.loaded.Name, Index: offset + i, Origin: fmt.Sprintf("%s: task %v", w.cfg.Path, t.ID),
			Seed: rollout.DeriveSeed("task", strconv.FormatInt(seed, 10), id), Messages: messages, Row: t.Row,
		}
	}
	return out, nil
}

// seeded returns a task of an environment that makes one from each seed.
func (w *World) seeded(seed int64, index int) rollout.Task {
	at := rollout.DeriveSeed("task", strconv.FormatInt(seed, 10), strconv.Itoa(index))
	return env.NewTask(w.loaded.Name, seed, index, at, struct{}{}, nil)
}
