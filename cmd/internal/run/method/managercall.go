package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	contexts "focus/context"
	"focus/env/python"
	"focus/internal/branchdata"
	"focus/internal/giventext"
	"focus/internal/replies"
	"focus/rollout"
	"focus/search"
)

// memory is what a branch keeps of a manager. It never changes once it is in a rollout.
type memory struct {
	// state is the JSON of c.state.
	state        string
	folds, calls int
	// askedBefore is the number of the last turn before which Python was called, from 1. compactedBefore is that for
	// `compact` itself, which a trigger of the user's own may not have called.
	askedBefore, compactedBefore int
	sent                         sent
}

// memories has the memory of each manager that has been called in a branch.
type memories map[*manager]*memory

// managerInput is what method_context.py gets.
type managerInput struct {
	Task   rollout.TaskID `json:"task"`
	Branch string         `json:"branch"`
	News   *news          `json:"news"`
	Tokens int            `json:"tokens"`
	Turn   int            `json:"turn"`
	Folds  int            `json:"folds"`
	State  string         `json:"state"`
	// Open is nil unless the manager reads it, and Tool unless the model has called one.
	Open *openReply    `json:"open,omitempty"`
	Tool *chatFunction `json:"tool,omitempty"`
	// First and Due are for OwnTrigger: the rollout begins, and another trigger has fired.
	OwnTrigger bool `json:"own_trigger"`
	First      bool `json:"first"`
	Due        bool `json:"due"`
	Rehearsal  bool `json:"rehearsal"`
	// Initialize calls that hook. Fired tells `should_compact` of another trigger. They are left out if they are false,
	// so that an older run finds its decisions in its log.
	Initialize bool `json:"initialize,omitempty"`
	Fired      bool `json:"fired,omitempty"`
}

type openReply struct {
	IDs  []rollout.TokenID `json:"open_ids"`
	Text string            `json:"open_text"`
}

// managerResult is its result. Messages and State are empty if they stay.
type managerResult struct {
	Messages []item
	State    stateChange
	Writes   []contexts.Write
	// Again says that `compact` has called c.again.
	Again bool
	// Changes has a warning for each type that the state does not keep.
	Changes []string
	// Unreturned says that `compact` has edited c.messages, and returned None.
	Unreturned bool
	// Idle says that no trigger has fired.
	Idle bool
	// Text is the result of a tool, or the reason why a call or notes are Refused. Truncated says that a limit is the cause.
	Text               string
	Refused, Truncated bool
	// Effect is the name that `operation` has given to its change.
	Effect string
	// Doubt is an error that the made-up input of a rehearsal may have caused.
	Doubt string
}

// visit is one call of `compact` or of a tool.
type visit struct {
	*manager
	c      *contexts.Compaction
	log    *replies.Answers
	seed   int64
	input  managerInput
	memory memory
	// messages is filled by live.
	messages []rollout.Message
	// questions counts the calls of c.ask, and asked has what the policy has answered in this step.
	questions int
	asked     *contexts.Asked
	// tree is nil unless a search asks. Its rollouts then have the pictures.
	tree *search.Tree
	// workspaceUses counts the calls of c.workspace.
	workspaceUses int
	// scoreRounds counts the steps in which the code has waited for scores.
	scoreRounds int
	// inChain says that this call has asked for another one, or was asked for.
	inChain bool
	// rewritten is nil unless the conversation has changed.
	rewritten *conversation
}

func (m *manager) newVisit(c *contexts.Compaction) *visit {
	rs := &c.Rollout
	if c.Asked == nil {
		c.Asked = &contexts.Asked{} // a rehearsal has no agent that would read it
	}
	v := &visit{manager: m, c: c, asked: c.Asked, memory: memory{state: "{}"}}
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

// live returns the conversation that the user's code was given. Do not write to it.
func (v *visit) live() []rollout.Message {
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

// call runs the user's code to its end, or takes its decisions from the log. It sets rewritten and memory.
func (v *visit) call(ctx context.Context) (out managerResult, err error) {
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
	if out.Doubt != "" {
		return out, doubt(out.Doubt)
	}
	v.warnOfChanges(out.Changes)
	if out.Writes != nil && !v.c.Agent.Abilities().ExactTokens {
		return out, v.badValueAt(v.path, fmt.Errorf("c.write: %w", giventext.ErrNoTokenIDs))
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

func (v *visit) newDialogue() (*dialogue, error) {
	given, errGiven := json.Marshal(v.input)
	added, errNews := v.takeNews()
	if err := errors.Join(errGiven, errNews); err != nil {
		return nil, fmt.Errorf("write the input of %s: %w", v.path, err)
	}
	with := func(n *news) any {
		input := v.input
		input.News = n
		return input
	}
	v.forgetAtEnd()
	return &dialogue{
		function: v.function, task: &v.c.Rollout.Task, seed: v.seed, input: with(added), wholeInput: func() any { return with(v.allNews()) },
		log: v.log, key: v.log.DecisionKey(v.version, strconv.FormatInt(v.seed, 10), added.Digest, digestOf(given)),
	}, nil
}

// forgetAtEnd lets the worker release the conversations of the task when that has ended.
func (v *visit) forgetAtEnd() {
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

// converse answers the questions of the function, and returns its last step.
func (v *visit) converse(ctx context.Context, d *dialogue) (step, error) {
	qs := questions{visit: v, Asked: v.asked, name: "c.ask", progress: progress{paused: map[int]thread{}, taken: len(v.asked.Turns)}}
	for {
		s, err := d.next(ctx)
		if err != nil || s.Needs == nil {
			return s, err
		}
		qs.SubAgents = append(qs.SubAgents, s.refusedQuestions()...)
		answers, err := v.meet(ctx, &qs, s)
		if err != nil {
			return s, err
		}
		if err := d.answer(answers); err != nil {
			return s, err
		}
	}
}

// meet returns the answers to the needs of a step. The workspace answers at once, and the questions together.
func (v *visit) meet(ctx context.Context, qs *questions, s step) ([]any, error) {
	answers := make([]any, len(s.Needs))
	hasScores, err := v.meetScores(ctx, s, answers)
	if err != nil {
		return nil, err
	}
	var asked []need
	var places []int
	for i, what := range s.Needs {
		var wanted struct {
			Workspace *workspaceUse
			Model     string
		}
		err := json.Unmarshal(what, &wanted)
		switch {
		case answers[i] != nil: // a score
		case err != nil:
			err = v.badValueAt(s.Lines[i], err)
		case wanted.Workspace != nil:
			answers[i], err = v.useWorkspace(wanted.Workspace, s.Lines[i])
		case v.input.Initialize && wanted.Model == "":
			err = v.badValueAt(s.Lines[i], errors.New("`initialize` cannot ask the policy: ask in `compact`"))
		case hasScores:
			// Code that has its scores may ask next. So all questions get the order, and the seeds, that they would have
			// without the scores.
			answers[i] = answer{Wait: true}
		default:
			asked = append(asked, need{what: what, line: s.Lines[i]})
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
