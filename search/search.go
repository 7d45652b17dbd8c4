package search

import (
	"fmt"
	"strconv"

	"focus/rollout"
)

// Config is what a search needs besides its strategy.
type Config struct {
	// Seed of the run. All random choices depend on it.
	Seed string
	// Bound returns the most that an expansion from a node may cost. Nil
	// reserves one leaf for each.
	Bound func(from *Node, p Pick) Cost
	// SparesAll lets every path survive its lot, for a dry run that measures the size of the tree.
	SparesAll bool
}

// Search builds one tree. It is not safe for concurrent use.
type Search struct {
	tree     *Tree
	strategy Strategy
	cfg      Config
	budget   budget

	pass     int
	selector Selector
	// waiter is the selector or one that it embeds, if the pass can wait. Otherwise it is nil.
	waiter Waiter
	view   *View
	spent  budget // of the pass
	flying int    // expansions of the pass without a result
	held   *Pick  // a pick that waits for the budget
	short  string // the limit that the last held pick exceeded
	need   Cost   // the cost of that pick

	isCut bool // the result of Cut

	asked   []Expansion // by ticket
	out     []bool      // by ticket: no result yet
	next    int         // the first ticket that Next has not returned
	back    int         // number of results
	applied int         // tickets below this were applied; only for order tickets
	waiting map[int]Result
	done    bool
}

// New starts a search on a tree.
func New(t *Tree, s Strategy, cfg Config) (*Search, error) {
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("search %s: %w", s.Name, err)
	}
	if cfg.Bound == nil {
		cfg.Bound = func(*Node, Pick) Cost { return Cost{Leaves: 1} }
	}
	t.isOutcomeAdaptive = s.OutcomeAdaptive()
	out := &Search{tree: t, strategy: s, cfg: cfg, budget: budget{limit: s.Budget}, waiting: map[int]Result{}}
	out.open()
	out.fill()
	return out, nil
}

// Tree returns the tree so far.
func (s *Search) Tree() *Tree { return s.tree }

// Next returns an expansion to play now. It returns false if there is none
// until more results are applied, or none at all.
func (s *Search) Next() (Expansion, bool) {
	if s.next == len(s.asked) {
		return Expansion{}, false
	}
	s.next++
	return s.asked[s.next-1], true
}

// Apply takes the result of an expansion. With order [Tickets], the result
// joins the tree after the results of all earlier tickets.
func (s *Search) Apply(r Result) error {
	if err := s.check(r); err != nil {
		return err
	}
	s.out[r.Ticket] = false
	s.back++
	if s.strategy.Order == Arrival {
		s.join(r)
		s.fill()
		return nil
	}
	s.waiting[r.Ticket] = r
	for {
		next, ok := s.waiting[s.applied]
		if !ok {
			return nil
		}
		delete(s.waiting, s.applied)
		s.applied++
		s.join(next)
		s.fill()
	}
}

func (s *Search) check(r Result) error {
	if r.Ticket < 0 || r.Ticket >= s.next || !s.out[r.Ticket] {
		return fmt.Errorf("tree %s: result for ticket %d, which is not in flight", s.tree.ID, r.Ticket)
	}
	if len(r.Path) == 0 {
		return fmt.Errorf("tree %s: the result of ticket %d has no checkpoint", s.tree.ID, r.Ticket)
	}
	if s.asked[r.Ticket].Stopped && r.End().State.Stop != rollout.StopLot {
		return fmt.Errorf("tree %s: ticket %d was played, but it was stopped at random: apply Expansion.Stop", s.tree.ID, r.Ticket)
	}
	if h := s.asked[r.Ticket].Hint; h != nil {
		if err := checkSaid(h.Say); err != nil {
			return fmt.Errorf("tree %s: the hint of ticket %d: %w", s.tree.ID, r.Ticket, err)
		}
	}
	from := s.tree.Node(s.asked[r.Ticket].From).State
	for _, c := range r.Path {
		if _, err := c.State.Edge(from); err != nil {
			return fmt.Errorf("tree %s: result of ticket %d: %w", s.tree.ID, r.Ticket, err)
		}
		from = c.State
	}
	return nil
}

// Expects reports whether an expansion was requested and has no result yet.
func (s *Search) Expects(ticket int) bool {
	return ticket >= 0 && ticket < len(s.asked) && s.out[ticket]
}

// InFlight returns the number of expansions that Next returned and that have no
// result yet.
func (s *Search) InFlight() int { return s.next - s.back }

// Starved explains a search that never expanded anything: it returns the limit
// that was too small, and what one expansion may cost. For any other search the
// limit is empty.
func (s *Search) Starved() (axis string, need Cost) {
	if len(s.asked) > 0 {
		return "", Cost{}
	}
	return s.short, s.need
}

// Cut reports whether a limit of the budget, other than that of leaves, has left out a pick that is not [Pick.Apart].
// Short rollouts then get more siblings than long ones, which biases the gradient.
func (s *Search) Cut() bool { return s.isCut }

// Done reports whether the search has ended and nothing is in flight.
func (s *Search) Done() bool { return s.done }

// Exhausted reports whether the search is known to request no further expansion, whatever the results are.
func (s *Search) Exhausted() bool {
	q, fixed := s.selector.(*queue)
	return s.done || fixed && len(q.picks) == 0 && s.held == nil && s.pass == len(s.strategy.Passes)-1
}

// join adds a result to the tree and charges its cost.
func (s *Search) join(r Result) {
	x := s.asked[r.Ticket]
	s.tree.addInFlight(x.From, -1)
	at := x.From
	nodes := make([]*Node, len(r.Path))
	for i, c := range r.Path {
		n := Node{
			Parent: at, State: c.State, Expansion: x, Attempt: r.Attempt, Estimate: c.Estimate, Replay: c.Replay,
			Branchable: c.Branchable && !x.Probe && !c.State.Done(),
		}
		if i == len(r.Path)-1 {
			n.Failure = r.Failure
			n.Branchable = n.Branchable && n.Failure == nil
		}
		nodes[i] = s.tree.add(n)
		at = nodes[i].ID
	}
	s.tree.visited(nodes[len(nodes)-1])
	cost := r.Cost
	cost.Leaves = 0
	if r.Failure != nil || r.End().State.Done() {
		cost.Leaves = 1
	}
	s.spent.commit(x.Reserved, cost)
	s.budget.commit(x.Reserved, cost)
	s.flying--
	s.selector.Applied(x, nodes)
}

// open begins a pass.
func (s *Search) open() {
	p := s.strategy.Passes[s.pass]
	s.view = &View{tree: s.tree, gate: p.Gate, seed: s.cfg.Seed, budget: s.strategy.Budget}
	s.spent, s.held = budget{limit: p.Budget}, nil
	s.selector = p.Allocator.Open(s.view)
	s.findWaiter()
}

// fill requests all expansions that are possible now. It runs right after every
// result, so the requests do not depend on when the caller asks for them.
func (s *Search) fill() {
	for !s.done {
		s.ask()
		if s.flying > 0 || s.Waiting() != nil || s.awaitRound() {
			return
		}
		if s.held != nil && !s.held.Apart && s.short != "leaves" {
			s.isCut = true
		}
		if s.pass == len(s.strategy.Passes)-1 {
			s.finish()
			return
		}
		s.pass++
		s.open()
	}
}

// ask requests expansions for the current pass, up to its gate and budgets.
func (s *Search) ask() {
	p := s.strategy.Passes[s.pass]
	for p.Gate.InFlight == 0 || s.flying < p.Gate.InFlight {
		pick, ok := s.pick()
		if !ok {
			return
		}
		cost := s.cfg.Bound(s.tree.Node(pick.From), pick)
		axis, fits := s.budget.fits(cost)
		if fits {
			axis, fits = s.spent.fits(cost)
		}
		if !fits {
			// A running expansion may free enough budget. If none is running, the
			// pass is over.
			s.held, s.short, s.need = &pick, axis, cost
			return
		}
		s.spent.reserve(cost)
		s.budget.reserve(cost)
		s.issue(p, pick, cost)
	}
}

func (s *Search) pick() (Pick, bool) {
	if s.held != nil {
		pick := *s.held
		s.held = nil
		return pick, true
	}
	pick, ok := s.selector.Next()
	return withNotedHint(pick), ok
}

func (s *Search) issue(p Pass, pick Pick, cost Cost) {
	ticket := len(s.asked)
	sampling := Sampling{Name: AnchorName}
	if p.Proposal != nil {
		sampling = p.Proposal.Draw(s.view.Rand("law " + strconv.Itoa(ticket)))
	}
	s.asked = append(s.asked, Expansion{
		Pick: pick, Ticket: ticket, Branch: strconv.Itoa(ticket), Pass: s.pass, Allocator: p.Allocator.Name(),
		Sampling: sampling, Reserved: cost, Stopped: s.drawLot(pick, ticket),
	})
	s.out = append(s.out, true)
	s.flying++
	s.tree.addInFlight(pick.From, 1)
}

func (s *Search) finish() {
	s.done = true
	s.Close()
	// A function may have been allowed to read outcomes, and have read none.
	if run, isFunc := s.waiter.(interface{ ReadOutcomes() bool }); isFunc {
		s.tree.isOutcomeAdaptive = run.ReadOutcomes()
	}
	s.prune()
}
