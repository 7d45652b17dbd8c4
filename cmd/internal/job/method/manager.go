package method

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	contexts "focus/context"
	"focus/internal/client/chatapi"
	"focus/internal/fault/notice"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// ManagerConfig has the keys of a context manager.
type ManagerConfig struct {
	Config `yaml:",inline"`
	// Models are the chat APIs that `c.ask(messages, model=NAME)` can ask in place of the policy. Default: none.
	Models map[string]chatapi.Config `yaml:"models"`
	// Build makes a built-in manager from the JSON of its section.
	Build func(section string) (contexts.Manager, error) `yaml:"-" json:"-"`
}

// Validate reports all invalid keys at once.
func (c ManagerConfig) Validate() error {
	errs := []error{c.Config.Validate()}
	for _, name := range slices.Sorted(maps.Keys(c.Models)) {
		if err := c.Models[name].Validate(); err != nil {
			errs = append(errs, fmt.Errorf("models.%s.%w", name, err))
		}
	}
	return errors.Join(errs...)
}

// definition is the Python worker's description of the context manager in a user's file.
type definition struct {
	Compacts bool
	Tools    []rollout.ToolSchema
	// Triggers are the manager's built-in triggers, which Go evaluates. OwnTrigger says that the user has also written
	// a trigger, which only Python can evaluate.
	Triggers []struct {
		Tokens, Turns int
		Counter       *contexts.StateCounter
	}
	OwnTrigger  bool `json:"own_trigger"`
	InReply     bool `json:"in_reply"`
	MaxTokens   int  `json:"max_tokens"`
	FinalAnswer bool `json:"final_answer"`
	// Declared says that the user has set InReply, so that it was not guessed from the code. Surprises has a warning
	// for each part of the file that may not do what the user meant.
	Declared  bool
	Surprises []string
	// Guesses has a warning for each name that can mean two things, of which one changes what the model gets.
	Guesses []string
	Hooks   hooks
	// BuiltIn is the JSON of the built-in manager that the file has made, if any. All other fields are then empty.
	BuiltIn string `json:"built_in"`
	// Extends is the JSON of the built-in manager from which the user's class derives, if any. HasTrigger says that the
	// class has a trigger, built-in or not.
	Extends    string
	HasTrigger bool `json:"has_trigger"`
}

// trigger combines the manager's built-in triggers into one that fires if any of them does. It returns nil if there are
// none.
func (d *definition) trigger() contexts.Trigger {
	var all []contexts.Trigger
	for _, t := range d.Triggers {
		switch {
		case t.Counter != nil:
			all = append(all, *t.Counter)
		case t.Turns > 0:
			all = append(all, contexts.Turns{Every: t.Turns})
		default:
			all = append(all, contexts.PromptTokens{Max: t.Tokens})
		}
	}
	if all == nil {
		return nil
	}
	return contexts.NewAnyOf(all...)
}

// manager is a context manager in Python.
type manager struct {
	contexts.Base
	*function
	// tools runs the calls of the manager's tools. It is nil if there are none.
	tools   *contexts.ContextTools
	defined definition
	models  map[string]*otherModel
	// build is [ManagerConfig].Build. base is nil unless the user's class derives from Summarize. The manager is then
	// called, and charged, by the rules of that one.
	build func(section string) (contexts.Manager, error)
	base  *contexts.Summarize
	// accepted has each policy that the user's `check_policy` has accepted.
	accepted sync.Map
	// tasks has the key of each task whose conversations a Python worker has cached.
	tasks sync.Map
}

// NewManager loads a context manager from a Python file. A trigger in the job replaces the trigger in the file.
func (j *Job) NewManager(ctx context.Context, c ManagerConfig, trigger contexts.Trigger) (_ contexts.Manager, err error) {
	m := &manager{build: c.Build}
	m.function, err = j.load(ctx, "context", c.Config, &m.defined)
	if err != nil {
		return nil, err
	}
	switch {
	case m.defined.BuiltIn != "" && (trigger != nil || len(c.Models) > 0):
		return nil, fmt.Errorf("%s has a built-in manager, which takes its settings there: remove the keys `trigger` and `models`", c.Path)
	case m.defined.Hooks.Decides && trigger != nil:
		return nil, fmt.Errorf("trigger: `should_compact` of %s decides when to compact: remove one of the two", c.Path)
	}
	if err := errors.Join(m.openModels(c.Models), m.offerTools()); err != nil {
		return nil, err
	}
	m.Trigger = m.defined.trigger()
	if trigger != nil {
		m.Trigger = trigger
		m.defined.OwnTrigger = false
	}
	if !m.defined.Compacts && (m.Trigger != nil || m.defined.OwnTrigger) {
		return nil, fmt.Errorf("trigger: %s has no `compact` for it to call: define one, or remove the trigger", c.Path)
	}
	for _, text := range m.defined.Surprises {
		m.warn(notice.MethodIgnored, text)
	}
	for _, text := range m.defined.Guesses {
		m.warn(notice.MethodGuessed, text)
	}
	if m.defined.MaxTokens > 0 {
		m.say(fmt.Sprintf("its max_tokens limits each reply to %d tokens", m.defined.MaxTokens))
	}
	if m.defined.Extends != "" {
		return m.withBase()
	}
	return m, nil
}

func (m *manager) offerTools() (err error) {
	var operations []contexts.Operation
	var names []string
	for _, schema := range m.defined.Tools {
		operations = append(operations, contexts.Operation{Schema: schema, Run: m.runTool})
		names = append(names, schema.Name)
	}
	if operations == nil {
		return nil
	}
	m.say("the model gets the tools " + strings.Join(names, ", "))
	m.tools, err = contexts.NewContextTools(operations...)
	return err
}

// Abilities says what the user's file defines. A subclass of Summarize has the limits and the options of that.
func (m *manager) Abilities() contexts.Abilities {
	ofTrigger := m.Base.Abilities()
	can := ofTrigger
	can.Defaults = contexts.Defaults{MaxTokens: m.defined.MaxTokens, FinalAnswer: m.defined.FinalAnswer, BranchPoints: m.branchPoints()}
	can.Schemas = m.defined.Tools
	can.CheckPolicy = func(p policy.Policy) error { return errors.Join(ofTrigger.CheckPolicy(p), m.checkPolicy(p)) }
	can.Initialize, can.Rehearse = m.checkStart, m.rehearseAll
	can.Compacts = m.defined.Compacts
	can.OnlyKeepsData = !can.Compacts
	can.WhenFull, can.WhenTight = can.Compacts, can.Compacts
	can.InReply = m.defined.InReply
	can.StepOnlyIfAsked = m.base == nil
	can.NoMessages = true
	can.CallsOthers = true
	// Without tools, Python changes prompts only by rewriting the conversation.
	can.OnlyAppends = func(outermost contexts.Manager) bool { return outermost == m && m.tools == nil }
	if m.base != nil {
		base := m.base.Abilities()
		can.MaxNotesTokens = base.MaxNotesTokens
		can.PenaltyCap = base.PenaltyCap
		can.Options = base.Options
	}
	return can
}

// checkStart lets the manager's tools and its trigger check a new rollout.
func (m *manager) checkStart(ctx context.Context, rs rollout.State, a contexts.Agent) (rollout.State, error) {
	if m.tools != nil {
		if _, err := m.tools.Abilities().Initialize(ctx, rs, a); err != nil {
			return rs, err
		}
	}
	return m.Base.Abilities().Initialize(ctx, rs, a)
}

// Apply runs the calls of the manager's tools, and hands any other action on.
func (m *manager) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a contexts.Agent, ending contexts.Ending) (contexts.Applied, error) {
	if m.tools == nil {
		return m.Base.Apply(ctx, rs, action, a, ending)
	}
	return m.tools.Apply(ctx, rs, action, a, ending)
}

// ShouldCompact reports whether Python must be called before this turn. A trigger that the user has written is
// evaluated within that call.
func (m *manager) ShouldCompact(rs rollout.State, p policy.Prompt, a contexts.Agent) bool {
	if m.mustInitialize(&rs) {
		return true
	}
	return m.defined.Compacts && (m.Trigger == nil || m.defined.OwnTrigger || m.Base.ShouldCompact(rs, p, a))
}

// isDue reports whether `compact` must be called even if the user's own trigger does not fire.
func (m *manager) isDue(c *contexts.Compaction) bool {
	return !m.defined.OwnTrigger || c.Reason != contexts.ReasonThreshold || !m.defined.Hooks.Decides && m.hasFired(c)
}

// hasFired reports whether one of the manager's built-in triggers fires.
func (m *manager) hasFired(c *contexts.Compaction) bool {
	return m.Base.ShouldCompact(c.Rollout, policy.Prompt{Tokens: c.Prompt}, c.Agent)
}

// Compact calls the user's `compact`, at most once before each turn unless that function calls c.again.
func (m *manager) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	if m.mustInitialize(&c.Rollout) {
		return m.initializeAndCompact(ctx, &c)
	}
	return m.newManagerCall(&c).compact(ctx)
}

func (v *managerCall) compact(ctx context.Context) (contexts.Result, error) {
	c := v.c
	next := len(c.Rollout.Given) + c.Rollout.TurnsTaken() + 1
	// The agent can call Compact twice before one turn: after notes that have changed nothing, and when the prompt
	// turns out to be too long.
	hasHadItsCall := v.memory.compactedBefore == next || v.memory.askedBefore == next && c.Reason == contexts.ReasonThreshold
	// Summarize takes each of these calls, so its subclass does too.
	if !v.defined.Compacts || hasHadItsCall && c.Reason != contexts.ReasonAgain && v.base == nil {
		return contexts.Result{}, contexts.ErrDeclined
	}
	v.input.First = v.memory.askedBefore == 0
	v.input.Due = v.isDue(c)
	v.input.Fired = v.defined.Hooks.Decides && v.hasFired(c)
	out, err := v.call(ctx)
	if bad, ok := errors.AsType[*contexts.IncompleteError](err); ok {
		bad.Turns = v.asked.Turns // the error has only the turns of the question that failed
	}
	if err != nil {
		return contexts.Result{}, err
	}
	if bad := v.builtIn.failure; out.BuiltInFailed && bad != nil {
		bad.Turns = v.asked.Turns // the built-in manager has marked its own turns already
		return contexts.Result{}, bad
	}
	if out.Refused {
		return contexts.Result{}, v.incomplete(out.Text, out.Truncated)
	}
	if out.Unreturned {
		v.warn(notice.MethodIgnored, "`compact` has changed c.messages and returned None, so the conversation stays as it was. Return c.messages, or edit a copy")
	}
	v.memory.askedBefore = next
	if !out.Idle {
		v.memory.compactedBefore = next
	}
	res := contexts.Result{Turns: v.asked.Turns, Data: v.branchData(), Writes: out.Writes, Again: out.Again}
	if v.rewritten == nil {
		// Only a rewrite resets a counter of the environment that has run out, and without that the environment would
		// refuse all further calls. In that case the unchanged conversation counts as a rewrite. But if a built-in
		// manager has declined, it wants no reset, as after `max_folds`.
		res.Unchanged = c.OpenIDs != nil || v.builtIn.declined || !v.Base.Abilities().MustRelieve(c)
		if !res.Unchanged {
			res.Messages = v.live()
		}
		return res, nil
	}
	res.Messages = v.rewritten.messages
	res.OpenIDs = v.rewritten.openIDs
	res.Effect = v.effect()
	res.Replaced = changedSpan(v.live(), res.Messages)
	if passedOn := v.rewritten.ofBuiltIn; passedOn != nil {
		res.Effect = passedOn.Effect
		res.Replaced = passedOn.Replaced
	}
	return res, nil
}

// incomplete returns the error for notes that the user's manager has refused. It marks the last turn with an Issue, so
// that `credit: fold` can penalise the notes.
func (v *managerCall) incomplete(why string, truncated bool) error {
	if n := len(v.asked.Turns); n > 0 && !truncated {
		last := v.asked.Turns[n-1]
		last.Issue = "refused: " + why
		truncated = last.Finish == rollout.FinishLength
	}
	return &contexts.IncompleteError{Turns: v.asked.Turns, Reasons: []string{why}, Truncated: truncated}
}

// changedSpan returns the range of before that a rewrite has replaced: all but the prefix and the suffix that after
// shares with it.
func changedSpan(before, after []rollout.Message) rollout.Span {
	span := rollout.Span{End: len(before)}
	for len(after) > 0 && span.Start < span.End && content.Same(before[span.Start], after[0]) {
		span.Start++
		after = after[1:]
	}
	for len(after) > 0 && span.Start < span.End && content.Same(before[span.End-1], after[len(after)-1]) {
		span.End--
		after = after[:len(after)-1]
	}
	return span
}

// runTool runs one call that the model has made to a tool of the Python context manager.
func (m *manager) runTool(ctx context.Context, call contexts.OperationCall) (contexts.Operated, error) {
	rs := call.Rollout
	v := m.newManagerCall(call.Compaction())
	if v.asked.HasEnded {
		return contexts.Operated{}, contexts.ErrEnded
	}
	v.input.Tool = &chatFunction{call.Name, string(call.Arguments)}
	sampled := content.SampledIn(ctx)
	v.input.Tokens = sampled.PromptTokens + sampled.Tokens
	out, err := v.call(ctx)
	if err != nil {
		return contexts.Operated{}, err
	}
	if out.Refused {
		return contexts.Operated{}, &contexts.Error{Message: out.Text}
	}
	done := contexts.Operated{Rollout: withData(rs, v.branchData()), Result: out.Text}
	if v.rewritten != nil {
		done.Rollout = done.Rollout.Rewritten(v.rewritten.messages)
		done.Effect = cmp.Or(out.Effect, v.effect())
	}
	return done, nil
}
