package search

import (
	"context"
	"errors"
	"fmt"

	"focus/rollout"
)

// defaultLeaves is the maximum number of rollouts in the tree of a [Func] that has no budget.
const defaultLeaves = 256

// Func is a search that is written as one function. Its default estimator is td, which compares siblings, and so is
// right for a tree of any shape.
//
// Run is called for each task, and for many tasks at the same time. It must decide only by what t gives it, so that the
// same replies give the same tree. A job also calls it before the start with made-up turns, to find its mistakes and
// the weight of the root. After Run has failed, a job can call it again for the same tree: its earlier calls of t then
// get the same answers at once.
type Func struct {
	// Run grows the tree of one task. It must return when Expand fails. If it fails or panics, nothing of its
	// tree is trained. Required.
	Run func(ctx context.Context, t *FuncTree) error
	// ReadsRewards allows the search to call [FuncNode.Reward]. Each rollout is then scored as soon as it ends, so a
	// job refuses a reward that compares the rollouts of a task.
	ReadsRewards bool
	// ReadsValues allows the search to read the value model's estimates with [FuncNode.Value].
	ReadsValues bool
	// UsesState gives the search [FuncTree].State. The groups of one task then run one after another.
	UsesState bool
	// UsesShared gives the search [FuncTree].Shared and AddShared. A group then waits for the earlier groups that it
	// sees.
	UsesShared bool
	// Budget limits one tree. The search ends at the first call that does not fit. Default: 256 leaves, also if only
	// ToolCalls is set.
	Budget Cost
	// PlannedRollouts is the number of rollouts of a tree in which none ends early; see [Strategy]. Default: a job
	// counts the rollouts of a tree with made-up turns.
	PlannedRollouts int
}

// Validate reports every invalid field.
func (f Func) Validate() error { return f.Strategy().Validate() }

// Strategy returns the search as a strategy with a single pass. A Func cannot be combined with other passes.
func (f Func) Strategy() Strategy {
	budget := f.Budget
	// A budget of tool calls alone never runs out if the model calls no tool.
	if budget == (Cost{ToolCalls: budget.ToolCalls}) {
		budget.Leaves = defaultLeaves
	}
	return Strategy{Name: f.Name(), Credit: "td", Budget: budget, PlannedRollouts: f.PlannedRollouts, Passes: []Pass{{Allocator: f}}}
}

// Name returns "func".
func (Func) Name() string { return "func" }

// Traits says what the search is allowed to do. [Rounds.ReadOutcomes] and [Rounds.Hindsight] say what it
// has done in one tree.
func (f Func) Traits() Traits {
	return Traits{Inner: true, OutcomeAdaptive: f.ReadsRewards || f.ReadsValues, Func: &f}
}

// Open returns the [*FuncRun] that will run the search for one tree. It does not call Run yet.
func (f Func) Open(v *View) Selector {
	v.run = &FuncRun{Rounds: NewRounds(v), f: f, nodes: map[NodeID]*FuncNode{}}
	v.WaitFor(v.run)
	return v.run
}

// checkIn returns an error for each setting of a strategy that does not work with a [Func].
func (f Func) checkIn(s Strategy, p Pass) error {
	var problems []string
	refuse := func(wrong bool, text string) {
		if wrong {
			problems = append(problems, text)
		}
	}
	refuse(f.Run == nil, "Func.Run is missing")
	refuse(len(s.Passes) > 1, "a Func must be the only pass of its strategy")
	refuse(s.Order == Arrival, "a Func runs whole rounds, so it needs the order tickets")
	refuse(p.Gate.Width > 0, "a Func decides itself how many children a node gets: remove Gate.Width")
	return joined(problems)
}

// Abilities is what the caller of [Search.Plan] offers to a [Func]. Each field can be zero. A Func that uses a missing
// function fails.
type Abilities struct {
	// MaxTurns is the number of turns that a rollout is expected to have at most; see [Rounds.Begin].
	MaxTurns int
	// Text turns sampled ids into text without special tokens, as Text in the abilities of a policy does.
	Text func([]rollout.TokenID) string
	// Ask returns the policy's reply to each question, and their cost. It calls fits before it sends anything, and
	// returns [ErrEnded] with the cost so far if the budget is too small. After another error, it can get the same
	// questions again.
	Ask func(ctx context.Context, questions []Question, fits func(Cost) bool) ([]Reply, Cost, error)
	// Score returns the policy's logprobs for each request, as agent.Scorer does, and their cost. It treats the budget
	// and errors as Ask does. A request that is too long is no error here.
	Score func(ctx context.Context, requests []rollout.ScoreRequest, fits func(Cost) bool) ([]rollout.ScoreResult, Cost, error)
	// Remember sets State, Shared and AddShared of t, calls run, and takes what the search has written. It is called each
	// time the search's function starts, and its error is that function's.
	Remember func(t *FuncTree, run func() error) error
}

// ErrEnded is what the calls of a [FuncTree] return once its search has ended, as when the budget is spent. The
// function should then return. Its result is ignored.
var ErrEnded = errors.New("the search has ended")

// misuse is the error of a [Func] that has called its tree in a way that can never work.
type misuse struct{ text string }

func misusef(format string, args ...any) error { return misuse{fmt.Sprintf(format, args...)} }

func (e misuse) Error() string { return e.text }

// Cause returns the name under which a [rollout.Failure] reports a faulty search.
func (misuse) Cause() string { return "search_bad_result" }

// Temporary returns false, because the search would make the same faulty call again.
func (misuse) Temporary() bool { return false }

// Plan runs the [Func] of the search until it waits for expansions, or has returned. It does nothing if the search
// does not wait for a Func, so a loop can call it each time before [Search.Next]. After an error it can be called again.
func (s *Search) Plan(ctx context.Context, can Abilities) error {
	for {
		run, ok := s.Waiting().(*FuncRun)
		if !ok {
			return nil
		}
		if _, err := run.Plan(ctx, can); err != nil {
			return err
		}
		s.Resume()
	}
}

// Close ends a [Func] that still waits for an answer, and returns when the function has returned. A search that is done
// has closed itself.
func (s *Search) Close() {
	if run, ok := s.waiter.(*FuncRun); ok {
		run.Close()
	}
}
