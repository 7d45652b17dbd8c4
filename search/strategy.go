package search

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"focus/rollout"
)

// Strategy decides which checkpoints of a tree are continued.
type Strategy struct {
	// Name is the kind in a job file.
	Name   string
	Passes []Pass
	// Credit is the kind of estimator for jobs that name none. Default rloo.
	Credit string
	// Budget limits all passes of a tree together. Zero means no limit.
	Budget Cost
	// Order in which results join the tree. Default [Tickets].
	Order Order
	// Prune is called at the end. It returns the finished rollouts that are not
	// trained. It may be nil.
	Prune func(t *Tree, v *View) []NodeID
	// BranchPoints replace those of the context manager. Nil keeps them. If the manager has chosen none,
	// a job lets a strategy that branches continue after every decision.
	BranchPoints rollout.BranchPoints
	// Rollouts is the number of rollouts of each tree, or 0 if it is not known
	// in advance.
	Rollouts int
	// UsualRollouts is what Rollouts was before [Spread.On] made the number vary.
	UsualRollouts int
	// PlannedRollouts is the number of trained rollouts of a tree in which none ends early, without those that are
	// [Pick.Apart]. It is the weight of the root; see credit.Tree.Planned. It is not needed if trained rollouts share
	// no turns. With 0, a job takes Rollouts, or else grows one tree with made-up turns and counts.
	PlannedRollouts int
	// PlaysToEnd says that each expansion may play its rollout to the end. An agent program cannot stop on
	// the way, so it branches only with such a strategy. For a pick with Decisions, it gives two nodes: the
	// branch point at which the expansion would have ended, and the end of the rollout.
	PlaysToEnd bool

	solvedAbove *float64
}

// Strategy returns s, so that it can stand where a configuration such as [Group] can.
func (s Strategy) Strategy() Strategy { return s }

// Order says when a result joins the tree.
type Order string

const (
	// Tickets adds results in the order of their requests. The tree does not
	// depend on timing, but a slow expansion delays the results after it.
	Tickets Order = "tickets"
	// Arrival adds each result at once. The tree depends on timing.
	Arrival Order = "arrival"
)

// Pass is one phase of a strategy.
type Pass struct {
	Allocator Allocator
	// Budget limits this pass. Zero means no limit.
	Budget Cost
	Gate   Gate
	// Proposal chooses the sampling parameters of each edge. Default [Anchor].
	Proposal Proposal
}

// Gate limits how much of a tree is expanded at once.
type Gate struct {
	// InFlight is the maximum number of expansions of a tree that run at the same time.
	// With fewer, each choice knows more results, so this changes the tree. Default 0:
	// no limit.
	InFlight int `yaml:"in_flight"`
	// Width is the maximum number of children of a node. Default 0: the strategy
	// decides.
	Width int `yaml:"width"`
}

// Traits say what an allocator needs and what it uses. A wrapper begins with the traits of the allocator inside.
type Traits struct {
	// OutcomeAdaptive says that it uses returns or estimates of a value model to
	// choose. Values that are estimated from such a tree are biased, so rows
	// record it.
	OutcomeAdaptive bool
	// Inner says that it continues checkpoints other than the root.
	Inner bool
	// Segments says that it needs decisions with a limited number of tokens.
	Segments bool
	// Values says that it needs a value model.
	Values bool
	// Logprobs says that it uses the logprobs of replies to choose.
	Logprobs bool
	// Hindsight says that it chooses a fork, or drops a path, by what was sampled after that node. The advantages
	// can then push a better move down, so a job warns. Branches that are [Pick.Apart] do not count.
	Hindsight bool
	// Func is the function that decides, if the allocator is a [Func] or wraps one. Else it is nil.
	Func *Func

	// rewind is nil unless the allocator branches before mistakes.
	rewind *rewinder
}

// Allocator chooses where to expand. It is configuration: all trees share it,
// and it never changes.
type Allocator interface {
	Name() string
	Traits() Traits
	// Open starts a pass over a tree. The tree may already have nodes.
	Open(v *View) Selector
}

// Selector chooses for one pass over one tree. It is not safe for concurrent
// use.
type Selector interface {
	// Next returns the next pick. It returns false if there is none until more
	// results are applied, or none at all. A pick is always expanded, unless the
	// budget is spent.
	Next() (Pick, bool)
	// Applied reports a result that joined the tree, with its new nodes from top
	// to bottom.
	Applied(x Expansion, nodes []*Node)
}

// View is what a selector may see.
type View struct {
	tree *Tree
	gate Gate
	seed string
	// budget is that of the whole strategy.
	budget Cost

	// A selector names itself in one of these when it is opened, so that a wrapper around it cannot hide it.
	waiter Waiter
	run    *FuncRun
	rounds *rounds
}

// Tree returns the tree so far. Do not change it.
func (v *View) Tree() *Tree { return v.tree }

// Room reports whether one more expansion may start from a node: the node is
// branchable, and its children and running expansions do not fill its width.
func (v *View) Room(n *Node) bool {
	return n.Branchable && n.Failure == nil && (v.gate.Width == 0 || len(n.children)+n.Pending < v.gate.Width)
}

// Rand returns random numbers for this tree and the label. The same label gives
// the same numbers.
func (v *View) Rand(label string) *rand.Rand {
	a := uint64(rollout.DeriveSeed("search", v.seed, string(v.tree.ID), label))
	b := uint64(rollout.DeriveSeed("search", string(v.tree.ID), label, v.seed))
	return rand.New(rand.NewPCG(a, b))
}

// OutcomeAdaptive reports whether any pass uses outcomes to choose.
func (s Strategy) OutcomeAdaptive() bool {
	return s.any(func(t Traits) bool { return t.OutcomeAdaptive })
}

// Inner reports whether any pass continues checkpoints other than the root.
func (s Strategy) Inner() bool { return s.any(func(t Traits) bool { return t.Inner }) }

// Segments reports whether any pass needs decisions of a limited length.
func (s Strategy) Segments() bool { return s.any(func(t Traits) bool { return t.Segments }) }

// Values reports whether any pass needs a value model.
func (s Strategy) Values() bool { return s.any(func(t Traits) bool { return t.Values }) }

// Logprobs reports whether any pass uses logprobs to choose.
func (s Strategy) Logprobs() bool { return s.any(func(t Traits) bool { return t.Logprobs }) }

// Hindsight reports whether any pass chooses a fork by what was sampled after it.
func (s Strategy) Hindsight() bool { return s.any(func(t Traits) bool { return t.Hindsight }) }

func (s Strategy) any(has func(Traits) bool) bool {
	for _, p := range s.Passes {
		if has(p.Allocator.Traits()) {
			return true
		}
	}
	return false
}

// DependsOnTime reports whether the tree depends on when results arrive or on how
// long they took.
func (s Strategy) DependsOnTime() bool {
	return s.Order == Arrival || s.Budget.WallTime > 0 || slices.ContainsFunc(s.Passes, func(p Pass) bool { return p.Budget.WallTime > 0 })
}

// OffAnchor reports whether any edge may be sampled with other parameters than
// those of the run.
func (s Strategy) OffAnchor() bool {
	for _, p := range s.Passes {
		if p.Proposal != nil && p.Proposal.OffAnchor() {
			return true
		}
	}
	return false
}

// Validate reports every invalid field.
func (s Strategy) Validate() error {
	var errs []error
	if s.Name == "" {
		errs = append(errs, errors.New("the strategy has no name"))
	}
	if len(s.Passes) == 0 {
		errs = append(errs, errors.New("the strategy has no passes"))
	}
	if s.Order != "" && s.Order != Tickets && s.Order != Arrival {
		errs = append(errs, fmt.Errorf("order is %q, must be %s or %s", s.Order, Tickets, Arrival))
	}
	if s.PlannedRollouts < 0 {
		errs = append(errs, fmt.Errorf("PlannedRollouts is %d, must be at least 0", s.PlannedRollouts))
	}
	errs = append(errs, s.Budget.Validate())
	for i, p := range s.Passes {
		if p.Allocator == nil {
			errs = append(errs, fmt.Errorf("pass %d has no allocator", i))
		}
		if p.Gate.InFlight < 0 || p.Gate.Width < 0 {
			errs = append(errs, fmt.Errorf("pass %d: gate is %+v, must not be negative", i, p.Gate))
		}
		if err := p.Budget.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("pass %d: %w", i, err))
		}
		if p.Allocator != nil {
			errs = append(errs, s.checkAllocator(p))
		}
		if v, ok := p.Proposal.(interface{ Validate() error }); ok {
			errs = append(errs, v.Validate())
		}
	}
	return errors.Join(errs...)
}

// checkAllocator returns an error if the allocator of a pass does not fit the strategy, or has lost its traits.
func (s Strategy) checkAllocator(p Pass) error {
	traits, name := p.Allocator.Traits(), p.Allocator.Name()
	switch {
	case traits.Func != nil:
		return traits.Func.checkIn(s, p)
	case name == Func{}.Name(), name == rewindName && traits.rewind == nil:
		return fmt.Errorf("the allocator %T has the name %s, but not its traits: let its method Traits begin with those of the allocator that it wraps, or give it another name", p.Allocator, name)
	}
	return nil
}
