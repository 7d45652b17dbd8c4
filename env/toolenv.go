package env

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/config/defaults"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/turn/opening"
	"focus/rollout"
)

// Limits say how much the policy can make a [ToolEnv] do.
type Limits struct {
	// ResultBytes is the maximum number of bytes of one tool result that the model sees.
	// Default (0) 16 KiB. Raise it for tools that return whole files.
	ResultBytes int `yaml:"result_bytes"`
	// CallTime is the time limit of one tool call, if the tool does not set its own. The model then reads an error.
	// Default (0): only a safety limit of 5m, which ends the rollout as truncated.
	CallTime time.Duration `yaml:"call_time"`
	// Grace is how long a tool may take to return after its time limit. Default (0) 1 s.
	Grace time.Duration `yaml:"grace"`
	// EpisodeTime is the time limit for all tool calls of one rollout together. After it
	// the rollout ends with the stop reason time_limit. Default 0: no limit.
	EpisodeTime time.Duration `yaml:"episode_time"`
	// TurnCalls is the maximum number of tool calls of one turn that run. Default (0)
	// 16.
	TurnCalls int `yaml:"turn_calls" default:"16"`
	// Parallel is how many tool calls of one turn run at the same time. Default (0) 8.
	Parallel int `yaml:"parallel" default:"8"`
	// RoundCalls is how many tool calls the model may make until the context is folded.
	// It needs the trigger state_counter. Default 0: no limit.
	RoundCalls int `yaml:"round_calls"`
}

const defaultResultBytes = 16 << 10

func (l Limits) withDefaults() Limits {
	l.ResultBytes = orDefault(l.ResultBytes, defaultResultBytes)
	l.Grace = orDefault(l.Grace, time.Second)
	return defaults.Fill(l)
}

func orDefault[T int | time.Duration](v, d T) T {
	if v == 0 {
		return d
	}
	return v
}

// Validate reports every negative limit.
func (l Limits) Validate() error {
	var errs []error
	for _, f := range []struct {
		key   string
		value int64
	}{
		{"result_bytes", int64(l.ResultBytes)}, {"call_time", int64(l.CallTime)}, {"grace", int64(l.Grace)},
		{"episode_time", int64(l.EpisodeTime)}, {"turn_calls", int64(l.TurnCalls)}, {"parallel", int64(l.Parallel)},
		{"round_calls", int64(l.RoundCalls)},
	} {
		if f.value < 0 {
			errs = append(errs, fmt.Errorf("limits.%s: %d is negative", f.key, f.value))
		}
	}
	return errors.Join(errs...)
}

// ToolConfig describes an environment that is made of tools.
type ToolConfig[S any] struct {
	// Name is used in error messages.
	Name  string
	Tools []Tool[S]
	// Offer returns the tools that the model may call in a state, so they can differ by task and change in a step.
	// They need not be among Tools, but the schemas of those are compiled only once. The same state must give the same
	// list, which nobody writes to afterwards. Default: all Tools.
	Offer func(s S) []Tool[S]
	// Open returns the state and the first messages of a task. The same task must
	// give the same result. If there is only a system message, or none, the messages
	// of the task's row follow; a system message of the row then replaces that of
	// Open. Otherwise exactly these messages are sent, so add those of task.Messages
	// that the model must see. [Opening] prefers the prompt of the row.
	// Open is required, unless S is struct{}.
	Open func(context.Context, rollout.Task) (S, []rollout.Message, error)
	// Answer scores a text reply. Nil means that a text is never an answer.
	Answer func(s S, reply string) float64
	// AnswerEnds lets any reply without a tool call end the episode, and needs Answer.
	// When it is false, only the reply to the final instruction does; other text replies
	// get Nudge.
	AnswerEnds bool
	// Nudge is the user message that answers a reply without a tool call.
	// Default: "Call a tool."
	Nudge string
	// Reply handles replies without a tool call, for environments whose actions are
	// text. Its result is the next user message; there is none if the result is empty.
	// Answer, AnswerEnds and Nudge are then not used. If it panics, or has no result at
	// its time limit, the episode ends and the rollout has no reward.
	Reply func(ctx context.Context, c Call[S], reply string) (Effect[S], error)
	// Score returns the outcome of an episode that ended without an answer, for
	// example at a limit of steps, tokens or time. Most environments return 0.
	// With nil such an episode has no outcome: it is missing from the mean reward,
	// and the model does not learn to avoid it.
	Score func(s S) float64
	// Workspaces makes the workspace of each rollout. Default: [NoWorkspaces].
	Workspaces Workspaces
	Limits     Limits
}

// ToolEnv is an environment that is made of tools. [NewToolEnv] makes one, and the
// package doc has its rules.
type ToolEnv[S any] struct {
	cfg ToolConfig[S]
	// tools and checks have those of [ToolConfig].Tools.
	tools  map[string]*Tool[S]
	checks map[string]argumentCheck
	// handlers are the running calls, with those that were abandoned.
	handlers sync.WaitGroup
	gate     *timelimit.Gate
	ledger   *blame.Ledger

	warnings notice.Channel
	changes  changeWatch[S]
	// resets has an entry for each tool, and for the handler of replies.
	resets map[string]*resetWatch
}

// ShareServer says that the tools of e and other wait in the same queue, as those of one server do. Time in that
// queue then does not count against the limit of a call. Call it before the first step.
func (e *ToolEnv[S]) ShareServer(other *ToolEnv[S]) { e.gate, e.ledger = other.gate, other.ledger }

// NewToolEnv checks the configuration and reports every problem at once.
func NewToolEnv[S any](cfg ToolConfig[S]) (*ToolEnv[S], error) {
	e := &ToolEnv[S]{tools: map[string]*Tool[S]{}, checks: map[string]argumentCheck{}, gate: &timelimit.Gate{}, ledger: &blame.Ledger{}}
	e.resets = map[string]*resetWatch{replyHandler: {}}
	errs := []error{cfg.Limits.Validate()}
	if cfg.Open == nil && reflect.TypeFor[S]().Size() == 0 {
		cfg.Open = openWithoutState[S]
	}
	if cfg.Open == nil {
		errs = append(errs, errors.New("ToolConfig.Open is missing"))
	}
	cfg.Tools = slices.Clone(cfg.Tools)
	for i, t := range cfg.Tools {
		name := t.Schema.Name
		if e.tools[name] != nil {
			errs = append(errs, unmadeTool(i, name))
			continue
		}
		if err := t.checkMade(i); err != nil {
			errs = append(errs, err)
			continue
		}
		check, err := t.compile()
		errs = append(errs, err)
		e.tools[name], e.checks[name] = &t, check
		e.resets[name] = &resetWatch{}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("environment %s: %w", cfg.Name, err)
	}
	if cfg.Workspaces == nil {
		cfg.Workspaces = NoWorkspaces()
	}
	if cfg.Nudge == "" {
		cfg.Nudge = "Call a tool."
	}
	cfg.Limits = cfg.Limits.withDefaults()
	e.cfg = cfg
	return e, nil
}

// openWithoutState is the default of [ToolConfig].Open.
func openWithoutState[S any](_ context.Context, task rollout.Task) (none S, _ []rollout.Message, _ error) {
	if len(task.Messages) == 0 {
		return none, nil, errors.New("it has no prompt: add a column `prompt`, or set ToolConfig.Open")
	}
	return none, nil, nil
}

// Abilities implements [Env].
func (e *ToolEnv[S]) Abilities() Abilities {
	return Abilities{
		Tools: schemasOf(e.cfg.Tools), ToolsVary: e.cfg.Offer != nil, Immutable: true, Score: e.Score, CheckTask: e.CheckTask,
		Close: e.Close, IgnoresFinalAnswer: e.scoresOnlyCalls(),
		Warnings: e.warningTexts, Notices: e.notices, ExpectBranches: func() { e.changes.isOn.Store(true) },
	}
}

// checkMade refuses a ToolEnv that was written as a literal.
func (e *ToolEnv[S]) checkMade() error {
	if e.gate == nil {
		return errors.New("env.ToolEnv: make it with NewToolEnv")
	}
	return nil
}

// scoresOnlyCalls reports whether there are tools, and no function gets the reply to the final instruction.
func (e *ToolEnv[S]) scoresOnlyCalls() bool {
	hasFinalTool := slices.ContainsFunc(e.cfg.Tools, func(t Tool[S]) bool { return t.Final })
	return len(e.cfg.Tools) > 0 && !hasFinalTool && e.cfg.Offer == nil && e.cfg.Answer == nil && e.cfg.Reply == nil
}

// Close waits for handlers that were abandoned. Call it when no rollout uses the
// environment any more.
func (e *ToolEnv[S]) Close() error {
	e.handlers.Wait()
	return nil
}

// Reset opens a task.
func (e *ToolEnv[S]) Reset(ctx context.Context, task rollout.Task) (Start, error) {
	if err := cmp.Or(e.checkMade(), ctx.Err()); err != nil {
		return Start{}, err
	}
	state, messages, err := e.open(ctx, task)
	if err != nil {
		return Start{}, fmt.Errorf("%s: open task %s: %w", e.cfg.Name, task.ID, err)
	}
	if opening.OnlySystem(messages) {
		messages = opening.Of(opening.Parts{System: messages, Prompt: task.Messages})
	}
	tools, err := e.changedTools(e.cfg.Tools, state)
	if err != nil {
		return Start{}, err
	}
	ws, err := e.cfg.Workspaces.Open(ctx, task)
	if err != nil {
		return Start{}, fmt.Errorf("%s: workspace of task %s: %w", e.cfg.Name, task.ID, err)
	}
	ep := Episode[S]{State: state, Budget: NewRoundBudget(e.cfg.Limits.RoundCalls)}
	return Start{Session: Session{State: ep, Workspace: ws}, Messages: slices.Clip(messages), Tools: tools}, nil
}

// CheckTask returns the reason why a task cannot be played.
func (e *ToolEnv[S]) CheckTask(ctx context.Context, task rollout.Task) error {
	if err := e.checkMade(); err != nil {
		return err
	}
	_, _, err := e.open(ctx, task)
	return err
}

// Opening returns first messages for [ToolConfig].Open: the system message and, if
// the task's row has no prompt of its own, the user message.
func Opening(task rollout.Task, system, user string) []rollout.Message {
	if len(task.Messages) > 0 {
		return []rollout.Message{rollout.System(system)}
	}
	return []rollout.Message{rollout.System(system), rollout.User(user)}
}

var (
	_ Env      = (*ToolEnv[int])(nil)
	_ Counters = Episode[int]{}
)
