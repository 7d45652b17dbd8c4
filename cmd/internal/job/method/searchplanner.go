package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/events"
	"focus/internal/batch/shared"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// searchInput is the input with which a Python search starts on a tree.
type searchInput struct {
	Row       json.RawMessage `json:"row"`
	Seed      int64           `json:"seed"`
	Rewards   bool            `json:"rewards"`
	Rehearsal bool            `json:"rehearsal"`
	// State and Shared are the search's parameters of these names. They are empty if no earlier group has written them.
	State  json.RawMessage `json:"state,omitempty"`
	Shared shared.Values   `json:"shared,omitempty"`
}

// expandCall is a call of t.expand. Python has already left out the nodes whose rollouts have ended.
type expandCall struct {
	Nodes        []search.NodeID
	Steps        int
	Train, Apart bool
	Chance       float64
	hintCall
}

// searchReport comes with each step of a Python search. Read says that the code has read a reward or a value. Unheld
// has the nodes that the code has let go of since the last step. Ignored has warnings about code that has had no
// effect.
type searchReport struct {
	Read    bool
	Unheld  []search.NodeID
	Ignored []string
	// State is the JSON of `state`, if it has changed since the last step. Changes is as in [scorerResult].
	State   string
	Changes []string
	// Additions has the calls of shared.add since the last step.
	Additions []dataset.SharedAddition
}

// searchResult is the result of a Python search. Answer is the node that the search has returned, or else the root.
// DryRunError is the text of a [dryRunError].
type searchResult struct {
	DryRunError string `json:"doubt"`
	Answer      search.NodeID
}

// planner runs a Python search on one tree, in rounds. A round has all calls of t.expand for which the user's code
// waits together.
type planner struct {
	*Search
	*search.Rounds
	tree *search.Tree
	// dialogue is the call of the user's search function. It is nil before the first round.
	dialogue *dialogue
	// calls are the calls of t.expand in the current round.
	calls []expandCall
	// unserved is a step whose calls of t.ask or t.score are not all answered yet. served has one entry per request of
	// the step: its answer, or nil for a call of t.expand.
	unserved *step
	served   []any
	// earlierRequests counts the requests of the rounds before the current one.
	earlierRequests int
	// fits reports whether the budget has room for a cost, and charge takes it from the budget.
	fits   func(search.Cost) bool
	charge func(search.Cost)
	// asked is the state of the search's questions between rounds.
	asked progress
	// known indexes the messages of the tree's first knownNodes nodes, for calls of t.score.
	known      knownMessages
	knownNodes int
	// rootMessages has the messages of the root node. It is nil until they have been sent to Python.
	rootMessages []rollout.Message
	// answer is the node that the user's search function has returned, or else the root.
	answer search.NodeID
	// released has the nodes that the search has let go of, whose sessions can be closed. leftBehind has the nodes that
	// the last round added to released.
	released   map[search.NodeID]bool
	leftBehind []*search.Node
	// stateBefore is the state of the task before the group. newState is the search's part after its last change, and
	// additions has its calls of shared.add so far.
	stateBefore string
	newState    json.RawMessage
	additions   []dataset.SharedAddition

	isRehearsal, hasDiverged bool
	// hasUnscored says that a search that reads rewards was given a node that has failed or has no reward.
	hasUnscored bool
	// hasReturned says that the user's search function has returned.
	hasReturned bool
}

func (p *planner) Diverged() bool { return p.hasDiverged }

// BeginRehearsal switches to made-up answers.
func (p *planner) BeginRehearsal() { p.isRehearsal = true }

func (p *planner) Answer() search.NodeID { return p.answer }

func (p *planner) LeftBehind() []*search.Node { return p.leftBehind }

// Plan sends the user's search the answers of the last round, and reads its next round. It returns the number of nodes
// to expand, which is 0 if the round has only questions and scores.
func (p *planner) Plan(ctx context.Context, with engine.Access, turns int) (picks int, err error) {
	if p.dialogue == nil {
		p.dialogue, err = p.newDialogue(with)
	}
	if err == nil && p.unserved == nil {
		err = p.nextStep(ctx)
	}
	if err == nil {
		err = p.serve(ctx, with, p.unserved)
	}
	if err == nil && p.unserved.TooDeep > 0 && !p.isRehearsal {
		with.Observer.Observe(events.QuestionsRefused(p.unserved.refusedQuestions()))
	}
	if err == nil {
		err = p.take(*p.unserved)
		p.unserved = nil
	}
	p.hasDiverged = errors.Is(err, errDiverged)
	return p.Begin(turns), err
}

func (p *planner) nextStep(ctx context.Context) error {
	if p.served != nil {
		if err := p.dialogue.answer(p.allAnswers()); err != nil {
			return p.badValueAt(p.path, err)
		}
		p.earlierRequests += len(p.served)
		p.calls = nil
		p.served = nil
	}
	s, err := p.dialogue.next(ctx)
	if err == nil {
		p.unserved = &s
		p.served = make([]any, len(s.Needs))
	}
	return err
}

func (p *planner) newDialogue(with engine.Access) (*dialogue, error) {
	task := &p.tree.Task
	seed := rollout.DeriveSeed("search", strconv.FormatInt(p.job.Seed, 10), string(task.Key()))
	seedText := strconv.FormatInt(seed, 10)
	// t.random gets a seed of its own, or it would give the same numbers as Python's module random.
	input := searchInput{Row: rowOf(task), Seed: rollout.DeriveSeed("t.random", seedText), Rewards: p.ReadsRewards(), Rehearsal: p.isRehearsal}
	given := []string{seedText, digestOf(input.Row)}
	if p.memory.IsUsed() {
		remembered, err := p.addMemory(&input, with.Memory)
		if err != nil {
			return nil, err
		}
		// The logged steps of a search that has seen another memory must not be taken for those of this one.
		given = append(given, remembered)
	}
	return &dialogue{function: p.function, task: task, seed: seed, input: input, log: with.Log, key: with.Log.DecisionKey(p.version, given...)}, nil
}

// addMemory adds the parts of a group's memory that the search reads to its input, and returns their hash.
func (p *planner) addMemory(input *searchInput, m engine.Memory) (digest string, err error) {
	p.stateBefore = m.State
	input.Shared = m.Shared
	if p.memory.State {
		input.State, err = p.readState(m.State)
	}
	values, errValues := json.Marshal(input.Shared)
	return digestOf(input.State, values), errors.Join(err, errValues)
}

// Written returns what the search has written up to its last step.
func (p *planner) Written() (engine.Written, error) {
	state, err := p.replaceState(p.stateBefore, p.newState)
	return engine.Written{State: state, Additions: p.additions}, err
}

// take reads a step of the search: it queues the expansions that the step asks for, or ends the search if the function
// has returned.
func (p *planner) take(s step) error {
	var report searchReport
	var result searchResult
	expansions := s.requestsWith("", p.earlierRequests)
	calls := make([]expandCall, len(expansions))
	err := json.Unmarshal(s.Report, &report)
	for i, n := range expansions {
		err = errors.Join(err, json.Unmarshal(n.what, &calls[i]))
	}
	if s.Needs == nil {
		err = errors.Join(err, json.Unmarshal(s.Result, &result))
	}
	switch {
	case err != nil:
		return p.badValueAt(p.path, err)
	case result.DryRunError != "":
		return dryRunError(result.DryRunError)
	}
	if !p.isRehearsal { // do not warn in the check, whose made-up rollouts end at other nodes than real ones
		for _, text := range report.Ignored {
			p.warn(notice.MethodIgnored, text)
		}
	}
	p.warnOfChanges(report.Changes)
	if report.State != "" {
		p.newState = json.RawMessage(report.State)
	}
	p.additions = append(p.additions, report.Additions...)
	if report.Read {
		p.MarkRead()
	}
	if s.Needs == nil {
		p.hasReturned = true
		p.End()
	}
	p.answer = result.Answer
	p.calls = calls
	for i, c := range calls {
		if err := p.addPicks(c, expansions[i].line); err != nil {
			return err
		}
	}
	p.release(report.Unheld)
	return nil
}

func (p *planner) addPicks(c expandCall, line string) error {
	if slices.ContainsFunc(c.Nodes, func(id search.NodeID) bool { return p.released[id] }) {
		// The search wants a node that it has released. It must have run again with the same calls so far, but kept
		// another node this time.
		p.dialogue.log.Drop(p.dialogue.key)
		return errDiverged
	}
	how := search.Pick{Decisions: c.Steps, Probe: !c.Train, Apart: c.Apart, Chance: c.Chance, Hint: &rollout.Hint{Begin: c.Begin, Say: c.Say}}
	if err := p.Add(c.Nodes, how); err != nil {
		return p.badValueAt(line, fmt.Errorf("t.expand: %w", err))
	}
	return nil
}

// release records the nodes that the search has let go of, and from which no rollout can therefore continue.
func (p *planner) release(unheld []search.NodeID) {
	p.leftBehind = nil
	for _, id := range unheld {
		// Keep a node that this round expands: a call of t.expand runs even if the user's code has cancelled it.
		if !slices.ContainsFunc(p.calls, func(c expandCall) bool { return slices.Contains(c.Nodes, id) }) {
			p.released[id] = true
			p.leftBehind = append(p.leftBehind, p.tree.Node(id))
		}
	}
}

// Finish logs the steps of the search, gives its last warnings and closes it. The steps are logged only at the end,
// because the user's code would have to run again to continue from half a search.
func (p *planner) Finish() {
	p.dialogue.keep()
	if p.hasUnscored && !p.ReadOutcomes() && !p.reads.Declared {
		p.warn(notice.MethodIgnored, "node.failed also tells of a reward that has broken, because the code names `reward`. "+
			"Declare that with `reads_rewards = True` beside the search, or prevent it with False")
	}
	if !p.hasReturned {
		wiring.WarnOfDefaultBudget(p.job.warnings(), p.path, p.declared(), "search.budget, as in {leaves: 1024}")
	}
	p.Close()
}

// Close cancels the user's search function in its worker, if the function still waits for answers.
func (p *planner) Close() {
	if p.dialogue != nil {
		p.dialogue.close()
		p.dialogue = nil
	}
}
