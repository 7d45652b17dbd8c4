package python

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"focus/env"
	"focus/env/internal/timelimit"
	"focus/rollout"
)

// CauseToolRaised is the cause when a tool of the user raised an exception. The model reads
// the message of the exception, and the episode goes on.
const CauseToolRaised = "tool_raised"

// EnvConfig names an environment of the user.
type EnvConfig struct {
	// Path is your Python file, such as env.py, or an installed module.
	Path string `yaml:"path"`
	// Name is the class or function of the file. Default: the only environment that the file
	// has.
	Name string `yaml:"name"`
	// Args are passed to the class or function.
	Args map[string]any `yaml:"args"`
	// Convention says how a class of yours is played. With trl its methods are tools; with gymnasium
	// its method `step` gets the reply. Default: gymnasium if `step` returns three or more values.
	Convention string `yaml:"convention"`
	// Threads is how many calls may run at the same time in threads, at most 4096. Set it for
	// thread-safe code that waits, for example for a service. Default (0): no threads, and each worker
	// runs one call at a time unless the code is async.
	Threads int `yaml:"threads" resume:"free"`
	// Outages says which exceptions mean that a service is down, so that they never lead to a
	// reward. Default: the connection errors of Python, requests, httpx, aiohttp and openai.
	Outages Outages `yaml:"outages"`
	// ResultBytes is the maximum number of bytes of one tool result that the model sees.
	// Default (0) 16 KiB. Raise it for tools that return whole files.
	ResultBytes int `yaml:"result_bytes"`
	// OnError says what a rollout gets if the environment raises an error, or reaches its time
	// limit, while it reads the model's reply or computes the reward. With `zero` the reward is 0.
	// Default: the rollout has no reward.
	OnError string `yaml:"on_error"`
	// PlayOnce says that a rollout that has ended is not played again when a killed run is resumed:
	// its tools have run, and their answers are in the log of the run. Default true. It has no effect
	// if a reward reads the objects of the environment, because they are gone after a kill.
	PlayOnce *bool `yaml:"play_once"`
}

// Validate reports every problem at once.
func (c EnvConfig) Validate() error {
	errs := []error{validThreads(c.Threads)}
	if c.Convention != "" && c.Convention != "trl" && c.Convention != "gymnasium" {
		errs = append(errs, fmt.Errorf("convention: %q is neither trl nor gymnasium", c.Convention))
	}
	if c.Path == "" {
		errs = append(errs, errors.New("path: is missing: name your Python file, such as env.py"))
	}
	if c.ResultBytes < 0 {
		errs = append(errs, fmt.Errorf("result_bytes: %d is less than 0", c.ResultBytes))
	}
	if c.OnError != "" && c.OnError != "zero" {
		errs = append(errs, fmt.Errorf("on_error: %q is not \"zero\"; leave the key out if such rollouts should have no reward", c.OnError))
	}
	return errors.Join(errs...)
}

// World is an environment that is written in Python. All sessions of a task are in the same
// worker. The zero value is not usable; [Host.Env] makes one.
type World struct {
	// Whole says that no rollout branches in the middle. Then no tool is called to find out whether
	// sessions can be copied.
	Whole bool

	*code
	cfg  EnvConfig
	seed int64
	fn   string
	// rules check the actions and limit the results, as in every environment with tools. It is
	// nil before the probe.
	rules *env.ToolEnv[*session]
	// loaded is the worker's answer.
	loaded struct {
		Convention, Name string
		// Replies is "text" or "tools".
		Replies string
		Tools   []rollout.ToolSchema
		// Tasks is "rows", "own" or "seeds".
		Tasks string
		Count int
		// Scored says that the environment gives rewards.
		Scored bool
		Async  bool
	}

	mu sync.Mutex
	// tried says that copying was tried with a task, and copyable that it worked.
	tried, copyable bool
}

// Env returns an environment of the user. Data sets that are made at random depend on seed. [env.Abilities].Probe loads it.
func (h *Host) Env(c EnvConfig, seed int64) *World {
	return &World{code: h.code("env", c.Path, c.Threads, c.Outages), cfg: c, seed: seed}
}

// Abilities implements [env.Env].
func (w *World) Abilities() env.Abilities {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := env.Abilities{Probe: w.probe, Tools: w.loaded.Tools, Score: w.score, ObservationHash: env.HashObservations, Unscored: w.fn != "" && !w.loaded.Scored}
	if w.copyable {
		a.Fork = w.fork
	}
	a.PlayOnce = (w.cfg.PlayOnce == nil || *w.cfg.PlayOnce) && !w.host.sessions.read()
	switch w.loaded.Tasks {
	case "rows":
		a.CheckTask = w.tryCopy
	case "own":
		a.List = w.list
	case "seeds":
		a.Task = w.seeded
	}
	return a
}

// probe loads the environment in all workers.
func (w *World) probe(ctx context.Context) error {
	w.fn = w.host.name("env")
	f := frame{Fn: w.fn, Kind: "environment", Name: w.cfg.Name, Convention: w.cfg.Convention, Args: w.cfg.Args, Seed: w.seed}
	if err := w.load(ctx, f, &w.loaded); err != nil {
		return err
	}
	w.async = w.loaded.Async
	c := env.ToolConfig[*session]{
		Name: w.cfg.Path, Open: w.open, Limits: env.Limits{ResultBytes: w.cfg.ResultBytes, CallTime: timelimit.Own},
		Reply: func(ctx context.Context, c env.Call[*session], reply string) (env.Effect[*session], error) {
			effect, err := c.State.step(ctx, frame{Text: &reply})
			if e, ok := broken(err); ok {
				return c.State.broke(ctx, e), nil
			}
			if effect.Done && w.loaded.Replies == "tools" {
				effect.Stop = rollout.StopAnswered
			}
			return effect, err
		},
	}
	for _, t := range w.loaded.Tools {
		c.Tools = append(c.Tools, w.tool(t))
		if t.Name == "step" && !w.loaded.Scored && w.cfg.Convention == "" {
			w.warn("guess", "focus takes %s.step for a tool, because it cannot see that it returns a text, a reward and whether the game ends. If it does, set env.convention to gymnasium; if not, to trl", w.loaded.Name)
		}
	}
	var err error
	if w.rules, err = env.NewToolEnv(c); err != nil {
		return err
	}
	switch w.loaded.Tasks {
	case "own":
		first, err := w.list(ctx, 0, 0, 1)
		if err != nil || len(first) == 0 {
			return err
		}
		return w.tryCopy(ctx, first[0])
	case "seeds":
		return w.tryCopy(ctx, w.seeded(0, 0))
	}
	return nil // the first task from a file is tried
}

// tool returns a tool that the worker runs.
func (w *World) tool(schema rollout.ToolSchema) env.Tool[*session] {
	return env.WriteTool(schema, func(ctx context.Context, c env.Call[*session], arguments json.RawMessage) (env.Effect[*session], error) {
		effect, err := c.State.step(ctx, frame{Call: &toolCall{schema.Name, arguments}})
		e, ok := errors.AsType[*Error](err)
		if ok && (e.kind == kindRaised || e.killed) {
			return c.State.broke(ctx, e), nil // get_reward raised, or the tool ignored its time limit
		}
		if ok && e.kind == kindLimit {
			w.warn("late", "the tool %s took over %s (python.limit), which counts as a mistake of the model", schema.Name, w.host.cfg.Limit)
			return effect, &env.Refusal{Cause: env.CauseToolTimeout, Text: fmt.Sprintf("%s took over %s", schema.Name, w.host.cfg.Limit)}
		}
		return effect, err
	})
}

// tryCopy finds out with one task whether sessions can be copied. It returns an error if the
// environment cannot play the task.
func (w *World) tryCopy(ctx context.Context, task rollout.Task) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.tried {
		return nil
	}
	f := frame{Op: "probe", Fn: w.fn, Row: columns(task), Messages: whole(task.Messages), Seed: task.Seed, Whole: w.Whole, Outages: w.outages}
	c, err := f.call(w.host.cfg.Limit, rowOf(task))
	if err != nil {
		return err
	}
	c.home, c.patience = w.host.homeOf(task), importLimit // it makes several calls, each with its own limit
	var a struct{ Copyable bool }
	err = w.host.do(ctx, c, &a)
	// The trial calls every tool. A tool that takes too long, or ends the process, does not
	// mean that the task cannot be played.
	if e, ok := errors.AsType[*Error](err); err != nil && !(ok && (e.kind == kindLimit || e.kind == kindLost)) {
		return inPart("env", located(w.cfg.Path, err))
	}
	w.tried, w.copyable = true, a.Copyable
	return nil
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
	var a struct {
		Tasks []struct {
			ID       any
			Messages []rollout.Message
			Row      json.RawMessage
		}
	}
	if err := w.host.do(ctx, c, &a); err != nil {
		return nil, inPart("env", located(w.cfg.Path, err))
	}
	out := make([]rollout.Task, len(a.Tasks))
	for i, t := range a.Tasks {
		id := fmt.Sprintf("%s-%v", w.loaded.Name, t.ID)
		out[i] = rollout.Task{
			ID: rollout.TaskID(id), Family: w.loaded.Name, Index: offset + i, Origin: fmt.Sprintf("%s: task %v", w.cfg.Path, t.ID),
			Seed: rollout.DeriveSeed("task", strconv.FormatInt(seed, 10), id), Messages: valid(t.Messages), Row: t.Row,
		}
	}
	return out, nil
}

// seeded returns a task of an environment that makes one from each seed.
func (w *World) seeded(seed int64, index int) rollout.Task {
	at := rollout.DeriveSeed("task", strconv.FormatInt(seed, 10), strconv.Itoa(index))
	return env.NewTask(w.loaded.Name, seed, index, at, struct{}{}, nil)
}
