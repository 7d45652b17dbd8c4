package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"focus/cmd/internal/program/programenv"
	contexts "focus/context"
	"focus/env/python"
	"focus/internal/resume/replies"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/giventext"
	"focus/rollout"
	"focus/search"
)

// memory is what a branch keeps between the calls of a Python context manager. It never changes once it is in a
// rollout.
type memory struct {
	// state is the JSON of c.state.
	state        string
	folds, calls int
	// askedBefore is the number of the last turn before which Python was called, counted from 1. compactedBefore is the
	// last turn before which `compact` ran. They differ if the user's own trigger did not fire.
	askedBefore, compactedBefore int
	sent                         sentConversation
}

// memories has the memory of each manager that has been called in a branch.
type memories map[*manager]*memory

// managerInput is the input of one call of a Python context manager.
type managerInput struct {
	Task   rollout.TaskID      `json:"task"`
	Branch string              `json:"branch"`
	News   *conversationUpdate `json:"news"`
	Tokens int                 `json:"tokens"`
	Turn   int                 `json:"turn"`
	Folds  int                 `json:"folds"`
	State  string              `json:"state"`
	// Open is the unfinished reply, or nil if the manager does not read it. Tool is the model's call of one of the
	// manager's tools, or nil.
	Open *openReply    `json:"open,omitempty"`
	Tool *chatFunction `json:"tool,omitempty"`
	// OwnTrigger says that Python must evaluate the user's own trigger. For that trigger, First says that this is the
	// first call in the rollout, and Due that `compact` must run in any case.
	OwnTrigger bool `json:"own_trigger"`
	First      bool `json:"first"`
	Due        bool `json:"due"`
	Rehearsal  bool `json:"rehearsal"`
	// Initialize tells the worker to call `initialize`. Fired tells `should_compact` that a built-in trigger has fired.
	// Both are left out if they are false, so that an older run finds its decisions in its log.
	Initialize bool `json:"initialize,omitempty"`
	Fired      bool `json:"fired,omitempty"`
	// Policy tells the worker to call `check_policy`. All other fields are then empty.
	Policy *policyTraits `json:"policy,omitempty"`
}

type openReply struct {
	IDs  []rollout.TokenID `json:"open_ids"`
	Text string            `json:"open_text"`
}

// managerResult is the result of one call of a Python context manager. Messages and State are empty if the call has not
// changed them.
type managerResult struct {
	Messages []item
	State    stateChange
	Writes   []contexts.Write
	// Again says that `compact` has called c.again.
	Again bool
	// Changes has a warning for each value in c.state whose type does not survive being stored.
	Changes []string
	// Unreturned says that `compact` has edited c.messages, and returned None.
	Unreturned bool
	// Idle says that `compact` did not run, because no trigger has fired.
	Idle bool
	// Text is the result of a tool. If the manager has Refused a tool call or notes, Text is the reason, and Truncated
	// says that a token limit is the cause.
	Text               string
	Refused, Truncated bool
	// BuiltInFailed says that the refusal is a built-in manager's, which the user's code has not caught.
	BuiltInFailed bool `json:"built_in_failed"`
	// Effect is the name that a tool made with `operation` has given to its change of the conversation.
	Effect string
	// DryRunError is the text of an error that the made-up input of the check at the start may have caused.
	DryRunError string `json:"doubt"`
}

// managerCall is one call of a Python context manager: of `compact`, of `initialize`, or of one of its tools.
type managerCall struct {
	*manager
	c      *contexts.Compaction
	log    *replies.Answers
	seed   int64
	input  managerInput
	memory memory
	// messages caches the conversation that [managerCall.live] returns.
	messages []rollout.Message
	// questions counts the calls of c.ask, and asked has the turns that the policy has sampled for them.
	questions int
	asked     *contexts.Asked
	// tree is set only if a search asks the questions. Images are then also looked up in the tree's rollouts.
	tree *search.Tree
	// workspaceUses counts the calls of c.workspace.
	workspaceUses int
	// scoreRounds counts how often the user's code has waited for the results of c.score.
	scoreRounds int
	// inChain says that this call has called c.again, or runs because the previous call did.
	inChain bool
	// rewritten is the new conversation, or nil if the call has not changed the conversation.
	rewritten *conversation
	builtIn   builtInFolds
}

func (m *manager) newManagerCall(c *contexts.Compaction) *managerCall {
	rs := &c.Rollout
	if c.Asked == nil {
		c.Asked = &contexts.Asked{} // in the check at the start, no agent provides this record
	}
	v := &managerCall{manager: m, c: c, asked: c.Asked, memory: memory{state: "{}"}}
	if kept := branchdata.Get[memories](rs)[m]; kept != nil {
		v.memory = *kept
	}
	if a, ok := c.Agent.(interface{ Log() *replies.Answers }); ok {
		v.log = a.Log()
	}
	v.input = managerInput{
		Task: rs.Task.Key(), Branch: rs.Branch, Tokens: c.Prompt.Len(), Turn: finishedReplies(rs),
		Folds: v.memory.folds, State: v.memory.state, OwnTrigger: m.defined.OwnTrigger,
	}
	v.seed = rollout.DeriveSeed("context", string(v.input.Task), rs.Branch, fmt.Sprint(m.job.Seed, branchdata.Position(rs), rs.Len(), v.memory.calls))
	if m.defined.InReply {
		text, _ := c.Agent.Abilities().Decode(c.OpenIDs)
		v.input.Open = &openReply{append([]rollout.TokenID{}, c.OpenIDs...), text}
	}
	return v
}

// live returns the current conversation, which the user's code was given. Do not write to the slice.
func (v *managerCall) live() []rollout.Message {
	if v.messages == nil {
		v.messages = v.c.Live().From(0)
	}
	return v.messages
}

func finishedReplies(rs *rollout.State) (n int) {
	for t := range rs.History() {
		if t.IsReply() && !t.LeavesReplyOpen() {
			n++
		}
	}
	return n
}

// call runs the user's code to its end, or takes its decisions from the log. It updates the fields rewritten and
// memory.
func (v *managerCall) call(ctx context.Context) (out managerResult, err error) {
	d, err := v.newDialogue()
	if err != nil {
		return out, err
	}
	defer d.close()
	s, err := v.converse(ctx, d)
	if v.asked.HasEnded {
		d.keep()
	}
	if err != nil {
		return out, err
	}
	if err := json.Unmarshal(s.Result, &out); err != nil {
		return out, fmt.Errorf("read the result of %s: %w", v.path, err)
	}
	if out.DryRunError != "" {
		return out, dryRunError(out.DryRunError)
	}
	v.warnOfChanges(out.Changes)
	if out.Writes != nil && !v.c.Agent.Abilities().ExactTokens {
		return out, v.badValueAt(v.path, fmt.Errorf("c.write: %w", giventext.ErrNoTokenIDs))
	}
	if out.Writes != nil && programenv.Is(v.c.Agent.Env()) {
		return out, v.badValueAt(v.path, fmt.Errorf("c.write: %w", programenv.ErrWrites))
	}
	v.inChain = out.Again || v.c.Reason == contexts.ReasonAgain
	if out.Messages != nil {
		if err := v.rewrite(out.Messages, s.Line); err != nil {
			return out, err
		}
	}
	if err := out.State.shorten(&d.steps[len(d.steps)-1], v.memory.state); err != nil {
		return out, fmt.Errorf("log the state of %s: %w", v.path, err)
	}
	d.keep()
	v.memory.calls++
	v.memory.state, err = out.State.apply(v.memory.state)
	return out, err
}

func (v *managerCall) newDialogue() (*dialogue, error) {
	given, errGiven := json.Marshal(v.input)
	added, errUpdate := v.takeUpdate()
	if err := errors.Join(errGiven, errUpdate); err != nil {
		return nil, fmt.Errorf("write the input of %s: %w", v.path, err)
	}
	with := func(n *conversationUpdate) any {
		input := v.input
		input.News = n
		return input
	}
	v.forgetAtEnd()
	return &dialogue{
		function: v.function, task: &v.c.Rollout.Task, seed: v.seed, input: with(added), wholeInput: func() any { return with(v.fullUpdate()) },
		log: v.log, key: v.log.DecisionKey(v.version, strconv.FormatInt(v.seed, 10), added.Digest, digestOf(given)),
	}, nil
}

// forgetAtEnd arranges that the Python worker drops its cached conversations of the task when the task ends.
func (v *managerCall) forgetAtEnd() {
	if v.log == nil {
		return
	}
	m, key := v.manager, v.input.Task
	if _, known := m.tasks.LoadOrStore(key, true); known {
		return
	}
	task := v.c.Rollout.Task
	v.log.AtEnd(func() {
		m.tasks.Delete(key)
		m.code.Post(python.MethodCall{Op: "forget", Session: string(key), Task: &task})
	})
}

// converse answers the requests of the user's function until the function returns. It returns the last step, which has
// the result.
func (v *managerCall) converse(ctx context.Context, d *dialogue) (step, error) {
	qs := questions{managerCall: v, Asked: v.asked, name: "c.ask", paused: map[int]thread{}, taken: len(v.asked.Turns)}
	for {
		s, err := d.next(ctx)
		if err != nil || s.Needs == nil {
			return s, err
		}
		qs.SubAgents = append(qs.SubAgents, s.refusedQuestions()...)
		answers, err := v.answerRequests(ctx, &qs, s)
		if err != nil {
			return s, err
		}
		if err := d.answer(answers); err != nil {
			return s, err
		}
	}
}

// managerRequest has the fields that tell a context manager's calls of c.workspace and of a built-in manager from its
// calls of c.ask.
type managerRequest struct {
	Workspace *workspaceUse
	BuiltIn   *builtInCall `json:"built_in"`
	Model     string
}

// answerRequests returns one answer for each request of a step. It answers the calls of c.score first, each call of
// c.workspace or a built-in manager at once, and the calls of c.ask together.
func (v *managerCall) answerRequests(ctx context.Context, qs *questions, s step) ([]any, error) {
	answers := make([]any, len(s.Needs))
	hasScores, err := v.answerScoreRequests(ctx, s, answers)
	if err != nil {
		return nil, err
	}
	var asked []request
	var places []int
	for i, what := range s.Needs {
		var wanted managerRequest
		err := json.Unmarshal(what, &wanted)
		switch {
		case answers[i] != nil: // a call of c.score, which has its answer already
		case err != nil:
			err = v.badValueAt(s.Lines[i], err)
		case wanted.Workspace != nil:
			answers[i], err = v.useWorkspace(wanted.Workspace, s.Lines[i])
		case v.input.Initialize && wanted.Model == "":
			err = v.badValueAt(s.Lines[i], errors.New("`initialize` cannot ask the policy: ask in `compact`"))
		case hasScores:
			// The question must wait, because code that gets its scores now may ask next. In this way all questions get
			// the order, and the seeds, that they would have without the scores.
			answers[i] = answer{Wait: true}
		case wanted.BuiltIn != nil:
			answers[i], err = v.callBuiltIn(ctx, qs, wanted.BuiltIn, s.Lines[i])
		default:
			asked = append(asked, request{what: what, line: s.Lines[i]})
			places = append(places, i)
		}
		if err != nil {
			return nil, err
		}
	}
	given, err := qs.answerAll(ctx, asked)
	for i, one := range given {
		answers[places[i]] = one
	}
	return answers, err
}
