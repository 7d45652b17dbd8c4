package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"focus/cmd/internal/run/engine"
	"focus/internal/notice"
	"focus/internal/replies"
	"focus/rollout"
	"focus/search"
)

// searchInput is what method_search.py gets.
type searchInput struct {
	Row       json.RawMessage `json:"row"`
	Seed      int64           `json:"seed"`
	Rewards   bool            `json:"rewards"`
	Rehearsal bool            `json:"rehearsal"`
}

// expandCall is a call of t.expand, without its finished nodes.
type expandCall struct {
	Nodes        []search.NodeID
	Steps        int
	Train, Apart bool
	hintCall
}

// searchReport comes with each step. Read says that the code has read a reward or a value. Unheld has the nodes that
// it has given up since the last step. Ignored has warnings about what has had no effect.
type searchReport struct {
	Read    bool
	Unheld  []search.NodeID
	Ignored []string
}

// planner is the search of one tree. A round has all calls of t.expand for which the code waits together.
type planner struct {
	*Search
	*search.Rounds
	tree *search.Tree
	// dialogue is nil before the first round.
	dialogue *dialogue
	// calls are those of this round.
	calls []expandCall
	// unserved is a step whose other needs lack answers. served has those answers, with nil for each call of t.expand.
	unserved *step
	served   []any
	// earlierNeeds counts the needs of the rounds before this one.
	earlierNeeds int
	// fits reports whether the budget has room for a cost, and charge takes it from the budget.
	fits   func(search.Cost) bool
	charge func(search.Cost)
	// asked is how far its questions have come.
	asked progress
	// known has the messages of the first knownNodes nodes.
	known      knownMessages
	knownNodes int
	// rootMessages is nil until the code has got them.
	rootMessages []rollout.Message
	// answer is the node that the function has returned, or the root.
	answer search.NodeID
	// released has all nodes whose sessions are closed, and leftBehind the newest of them.
	released   map[search.NodeID]bool
	leftBehind []*search.Node

	isRehearsal, hasDiverged bool
	// hasUnscored says that a search with rewards was given a failed node.
	hasUnscored bool
	// hasReturned says that the function has ended.
	hasReturned bool
}

func (p *planner) Diverged() bool { return p.hasDiverged }

func (p *planner) beginRehearsal() { p.isRehearsal = true }

func (p *planner) Answer() search.NodeID { return p.answer }

func (p *planner) LeftBehind() []*search.Node { return p.leftBehind }

// Plan gives the code the answers of the last round, and takes its next one. A round with only other needs has no picks.
func (p *planner) Plan(ctx context.Context, with engine.Access, turns int) (picks int, err error) {
	if p.dialogue == nil {
		p.dialogue = p.newDialogue(with.Log)
	}
	if p.unserved == nil {
		err = p.nextStep(ctx)
	}
	if err == nil {
		err = p.serve(ctx, with, p.unserved)
	}
	if err == nil && p.unserved.TooDeep > 0 && !p.isRehearsal {
		with.Count.SubAgents(p.unserved.refusedQuestions())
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
		p.earlierNeeds += len(p.served)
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

func (p *planner) newDialogue(log *replies.Answers) *dialogue {
	task := &p.tree.Task
	seed := rollout.DeriveSeed("search", strconv.FormatInt(p.job.Seed, 10), string(task.Key()))
	seedText := strconv.FormatInt(seed, 10)
	// With one seed, t.random and the module random would give the same numbers.
	input := searchInput{Row: rowOf(task), Seed: rollout.DeriveSeed("t.random", seedText), Rewards: p.ReadsRewards(), Rehearsal: p.isRehearsal}
	return &dialogue{function: p.function, task: task, seed: seed, input: input, log: log, key: log.DecisionKey(p.version, seedText, digestOf(input.Row))}
}

// take turns a step into picks.
func (p *planner) take(s step) error {
	var report searchReport
	var result struct {
		Doubt  string
		Answer search.NodeID
	}
	expansions := s.needsWith("", p.earlierNeeds)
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
	case result.Doubt != "":
		return doubt(result.Doubt)
	}
	if !p.isRehearsal { // made-up rollouts end at other nodes than real ones
		for _, text := range report.Ignored {
			p.warn(notice.MethodIgnored, text)
		}
	}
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
		// The code has run again with the same calls so far, but has kept another node this time.
		p.dialogue.log.Drop(p.dialogue.key)
		return errDiverged
	}
	how := search.Pick{Decisions: c.Steps, Probe: !c.Train, Apart: c.Apart, Hint: &rollout.Hint{Begin: c.Begin, Say: c.Say}}
	if err := p.Add(c.Nodes, how); err != nil {
		return p.badValueAt(line, fmt.Errorf("t.expand: %w", err))
	}
	return nil
}

// release notes the nodes from which nothing can go on any more.
func (p *planner) release(unheld []search.NodeID) {
	p.leftBehind = nil
	for _, id := range unheld {
		// A call that the code has cancelled is played all the same.
		if !slices.ContainsFunc(p.calls, func(c expandCall) bool { return slices.Contains(c.Nodes, id) }) {
			p.released[id] = true
			p.leftBehind = append(p.leftBehind, p.tree.Node(id))
		}
	}
}

// Finish logs the decisions. Those of half a search would not help: the code has to run again to go on from them.
func (p *planner) Finish() {
	p.dialogue.keep()
	if p.hasUnscored && !p.ReadOutcomes() && !p.reads.Declared {
		p.warn(notice.MethodGuessed, "node.failed also tells of a reward that has broken, because the code names `reward`. "+
			"Declare that with `reads_rewards = True` beside the search, or prevent it with False")
	}
	if !p.hasReturned {
		p.warnOfDefaultBudget(p.declared(), "search.budget, as in {leaves: 1024}")
	}
	p.Close()
}

// Close cancels the function if it still waits.
func (p *planner) Close() {
	if p.dialogue != nil {
		p.dialogue.close()
		p.dialogue = nil
	}
}
