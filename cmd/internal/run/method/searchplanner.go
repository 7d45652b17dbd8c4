package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"focus/cmd/internal/run/engine"
	"focus/internal/hint"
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
	tree *search.Tree
	// dialogue is nil before the first round.
	dialogue *dialogue
	// calls are those of this round, picks the ones that have not begun, and paths the results in order.
	calls []expandCall
	picks []search.Pick
	paths [][]*search.Node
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
	// expansions counts the picks of all rounds.
	expansions int
	// released has all nodes whose sessions are closed, and leftBehind the newest of them.
	released   map[search.NodeID]bool
	leftBehind []*search.Node

	isRehearsal, hasRead, hasDiverged bool
	// hasHindsight is the result of Hindsight.
	hasHindsight bool
	// hasUnscored says that a search with rewards was given a failed node.
	hasUnscored bool
	// hasReturned says that the function has ended, and isSpent that no round may follow.
	hasReturned, isSpent bool
}

func (p *planner) Next() (search.Pick, bool) {
	if len(p.picks) == 0 {
		return search.Pick{}, false
	}
	next := p.picks[0]
	p.picks = p.picks[1:]
	return next, true
}

// Applied relies on [search.Tickets].
func (p *planner) Applied(_ search.Expansion, nodes []*search.Node) { p.paths = append(p.paths, nodes) }

func (p *planner) Waits() bool { return !p.hasReturned && !p.isSpent }

func (p *planner) Diverged() bool { return p.hasDiverged }

func (p *planner) ReadOutcomes() bool { return p.hasRead }

func (p *planner) Hindsight() bool { return p.hasHindsight }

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
	p.limit(turns)
	return len(p.picks), err
}

func (p *planner) nextStep(ctx context.Context) error {
	if p.served != nil {
		if err := p.dialogue.answer(p.allAnswers()); err != nil {
			return p.badValueAt(p.path, err)
		}
		p.earlierNeeds += len(p.served)
		p.calls = nil
		p.paths = nil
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
	p.hasRead = p.hasRead || report.Read
	p.hasReturned = s.Needs == nil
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
	given := c.hint()
	for _, id := range c.Nodes {
		switch {
		case p.released[id]:
			// The code has run again with the same calls so far, but has kept another node this time.
			p.dialogue.log.Drop(p.dialogue.key)
			return errDiverged
		case id < 0 || int(id) >= p.tree.Len() || !p.tree.Node(id).Branchable:
			return p.badValueAt(line, fmt.Errorf("t.expand: the player cannot go on from node %d", id))
		}
		if err := c.checkAt(p.tree.Node(id)); err != nil {
			return p.badValueAt(line, err)
		}
		if p.hasRead && c.Train && !c.Apart && given == nil && p.hasSampledPast(id) {
			p.hasHindsight = true
		}
		// Nothing goes on from within a probe, so it needs no checkpoints.
		pick := search.Pick{From: id, Decisions: c.Steps, Keep: c.Train, Probe: !c.Train, Apart: c.Apart}
		if given != nil {
			pick.Hint = given
			pick.Note = hint.Note(given)
		}
		p.picks = append(p.picks, pick)
	}
	return nil
}

// hasSampledPast reports whether a new branch from a node below the root would be compared with one that the code has seen.
func (p *planner) hasSampledPast(id search.NodeID) bool {
	return id != search.Root && slices.ContainsFunc(p.tree.Node(id).Children(), func(child search.NodeID) bool {
		n := p.tree.Node(child)
		return !n.BeginsApart() && engine.HintInto(n) == nil
	})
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

// limit ends a search that expands more often than the leaves of its budget can have turns. A loop over single steps
// from the root never makes a leaf, so the budget itself would never end it.
func (p *planner) limit(turns int) {
	most := maxExpansions
	if leaves := p.budget.Leaves; leaves > 0 && turns > 0 {
		most = min(most, min(leaves, most)*min(turns, most))
	}
	if left := most - p.expansions; len(p.picks) > left {
		p.picks = p.picks[:left]
		p.isSpent = true
	}
	p.expansions += len(p.picks)
}

// Finish logs the decisions. Those of half a search would not help: the code has to run again to go on from them.
func (p *planner) Finish() {
	p.dialogue.keep()
	if p.hasUnscored && !p.hasRead && !p.reads.Declared {
		p.warn(notice.MethodGuessed, "node.failed also tells of a reward that has broken, because the code names `reward`. "+
			"Declare that with `reads_rewards = True` beside the search, or prevent it with False")
	}
	if !p.hasReturned && p.hasDefaultBudget {
		notice.To(p.job.Notice).Warn(notice.SearchCut, fmt.Sprintf(
			"search %s: the default budget of %d leaves has ended a search before it returned. Set search.budget, as in {leaves: 1024}", p.path, defaultLeaves))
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
