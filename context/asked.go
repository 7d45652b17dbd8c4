package contexts

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"focus/internal/fault/blame"
	"focus/internal/turn/content"
	"focus/rollout"
)

// Asked records what a context manager's questions to the policy have done in one step. The agent makes it,
// [Compaction.Ask] and [Compaction.Act] fill it, and the agent reads it afterwards. So the record counts also if the
// manager returns no result. Most managers never touch it.
type Asked struct {
	// Spent counts further ids of MaxRolloutTokens that the questions cannot use, besides the ids that the rollout has
	// sampled. For a context tool, these are the ids of the reply that calls it, and a reserve.
	Spent int
	// Tokens is how many ids all questions together may sample. With 0, no question waits for the budget.
	Tokens int
	// EnvIsClosed says that the rollout has used its last step, so the tools of the task run no more.
	EnvIsClosed bool

	// Turns has the turns of the questions, in the form and the order in which they join the rollout.
	Turns []*rollout.Turn
	// Others has the turns that were sampled in another way than by [Compaction.Ask]; see [Asked.Record].
	Others []*rollout.Turn
	// SubAgents has the stop reason of each sub-agent, for the summary of the run. The manager may add to it.
	SubAgents []rollout.StopReason
	// HasActed says that a question has acted in the task's environment. Env and Workspace are then the session after
	// its last action.
	HasActed  bool
	Env       any
	Workspace rollout.Workspace
	// HasEnded says that the last turn of the questions ends the rollout.
	HasEnded bool

	// runsInOrder says that a question that is [InOrder] is running.
	runsInOrder atomic.Bool

	mu     sync.Mutex
	closed bool
	// seeds has the names of the seeds that are in use, by a recorded turn or by a running request.
	seeds map[seedName]bool
	// folds has, for each variant of the seeds, how many of its first numbers the notes of a built-in manager use.
	folds map[string]int
	// ranks has a sort key for each turn of a parallel question. These turns stand first in Turns, in the same order.
	ranks []string
	// charged has each turn that counts against the budget. reserved counts the ids that running requests may still sample.
	charged  []*rollout.Turn
	reserved int
	// released is closed when a request ends. It is nil if no request waits for that.
	released chan struct{}
	// planTaken says that [PrefixSummary] has used the result of its plan.
	planTaken bool
}

// Record adds turns that were not sampled by [Compaction.Ask]. They join the rollout, whether or not the manager
// returns them. The built-in managers and the agent call it. The receiver may be nil.
func (a *Asked) Record(turns ...*rollout.Turn) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range turns {
		if !a.closed && !slices.Contains(a.Others, t) {
			a.Others = append(a.Others, t)
			a.charged = append(a.charged, t)
		}
	}
}

// Close ends the record, and returns its turns. A call of Ask that ends later is not recorded.
func (a *Asked) Close() []*rollout.Turn {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	return a.Turns
}

// errOverlap stops the job. Another try could succeed by its timing, and would then have other seeds in each run.
var errOverlap = blame.Mark(blame.Job, errors.New(
	"ask: two questions run at the same time, so timing would decide their seeds: set `Order: contexts.Parallel` in each, or ask one after the other"))

// enter refuses a question in order while another one runs. Call leave when the question has ended. The receiver may be nil.
func (a *Asked) enter(order Order) (leave func(), err error) {
	if a == nil || order != InOrder {
		return func() {}, nil
	}
	if !a.runsInOrder.CompareAndSwap(false, true) {
		return nil, errOverlap
	}
	return func() { a.runsInOrder.Store(false) }, nil
}

// seedName decides the seed of a request. Among the requests with one number, only one has an empty variant.
type seedName struct {
	number  int
	variant string
}

// request is one call of [Compaction.Ask], with the seed that it was given.
type request struct {
	// isOrdered says that the call is [InOrder], so that its place among the calls is the same in every run.
	isOrdered bool
	seedName
	// repeats counts the earlier requests that have asked for the same seed.
	repeats int
	// conversation is the number that tells a separate question's conversation from the others of the same step.
	conversation int
	// rank is the sort key of the request's turn among the recorded turns. It is empty for a call in order.
	rank string
}

// unorderedConversations sets the range of numbers for conversations whose number is a hash of their seed. The range
// begins at this value, and has as many numbers.
const unorderedConversations = 1 << 29

// begin gives a call of Ask its seed. That does not depend on how fast other goroutines are, except that
// equal calls can swap their results. The receiver may be nil.
func (a *Asked) begin(r *request, earlier []*rollout.Turn, q *Question, prompt rollout.Tokens) {
	r.number = cmp.Or(q.Number, len(earlier)+1)
	r.conversation = r.number
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case r.isOrdered:
		if q.Separate && q.Number == 0 {
			r.number = len(a.Turns) - len(a.ranks) + 1
			r.conversation = r.number
		}
		a.takeSeed(r, "")
	case q.Number > 0:
		a.takeSeed(r, "")
		r.rank = fmt.Sprintf("%09d-%09d", r.number, r.repeats)
	default:
		// Each parallel call gets its seed from a hash of what it asks. If the first of them kept the
		// seed of its number, the scheduler would decide the replies.
		digest := digestOf(earlier, q, prompt)
		a.takeSeed(r, fmt.Sprintf("-%x", digest))
		// The sort key begins with the key of the previous turn, so a follow-up comes right after its question.
		r.rank = fmt.Sprintf("%s/%016x-%09d", a.rankOfLast(earlier), digest, r.repeats)
	}
	// Another request may have the same number, so the conversation's number comes from the seed instead.
	if r.variant != "" {
		r.conversation = unorderedConversations + int(uint64(rollout.DeriveSeed(fmt.Sprint(r.number, r.variant)))%unorderedConversations)
	}
}

// takeSeed gives a request a seed that no other request has. It counts up the variant until the name is free.
func (a *Asked) takeSeed(r *request, variant string) {
	r.variant = variant
	for a.seeds[r.seedName] || r.number <= a.folds[r.variant] {
		r.repeats++
		r.variant = fmt.Sprintf("%s-again-%d", variant, r.repeats)
	}
	if a.seeds == nil {
		a.seeds = map[seedName]bool{}
	}
	a.seeds[r.seedName] = true
}

// takeFoldSeeds gives the notes of a built-in manager a variant of the seeds that no other request has. It holds all
// numbers of that variant until [Asked.keepFoldSeeds]. The receiver may be nil.
func (a *Asked) takeFoldSeeds() (variant string) {
	if a == nil {
		return ""
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for n := 1; a.isInUse(variant); n++ {
		variant = fmt.Sprintf("-notes-%d", n)
	}
	if a.folds == nil {
		a.folds = map[string]int{}
	}
	a.folds[variant] = math.MaxInt
	return variant
}

func (a *Asked) isInUse(variant string) bool {
	for name := range a.seeds {
		if name.variant == variant {
			return true
		}
	}
	return a.folds[variant] > 0
}

// keepFoldSeeds frees the seeds of a variant, except those of its first requests. The receiver may be nil.
func (a *Asked) keepFoldSeeds(variant string, requests int) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.folds[variant] = requests
}

// takePlan reports whether the result of the plan is still unused, and marks it as used. The receiver may be nil.
func (a *Asked) takePlan() bool {
	if a == nil {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	wasTaken := a.planTaken
	a.planTaken = true
	return !wasTaken
}

// penalty returns the sum of the penalties of earlier notes in this step. The receiver may be nil.
func (a *Asked) penalty() (sum float64) {
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.Others {
		sum += t.Penalty
	}
	return sum
}

// digestOf returns a hash of a question, so that calls that ask the same get the same number.
func digestOf(earlier []*rollout.Turn, q *Question, prompt rollout.Tokens) uint64 {
	parts := []string{fmt.Sprint(prompt.From(0), q.MaxTokens, q.Untrained, q.BeginsAnswer, q.Separate), q.Begin}
	parts = append(parts, q.Stop...)
	for _, p := range content.Pictures(q.Messages) {
		parts = append(parts, p.SHA256)
	}
	for _, t := range earlier {
		parts = append(parts, fmt.Sprint(t.Sampling.Seed))
	}
	return uint64(rollout.DeriveSeed(parts...))
}

// rankOfLast returns the sort key under which the last of the given turns is recorded, or "" if it has none.
func (a *Asked) rankOfLast(turns []*rollout.Turn) string {
	for i, rank := range a.ranks {
		if len(turns) > 0 && a.Turns[i].Fold == turns[len(turns)-1].Fold {
			return rank
		}
	}
	return ""
}

// cancel frees the seed of a request that has got no reply, so that another attempt gets the same seed.
// The receiver may be nil.
func (a *Asked) cancel(r *request) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.seeds, r.seedName)
}

// add records the turn that answers a request. The receiver may be nil.
func (a *Asked) add(r *request, t *rollout.Turn) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return
	}
	a.charged = append(a.charged, t)
	if r.rank == "" {
		a.Turns = append(a.Turns, t)
		return
	}
	at, _ := slices.BinarySearch(a.ranks, r.rank)
	a.ranks = slices.Insert(a.ranks, at, r.rank)
	a.Turns = slices.Insert(slices.Clip(a.Turns), at, t)
}

// inOrder returns the turns of the questions that are [InOrder], in the order of their calls.
// The receiver may be nil.
func (a *Asked) inOrder() []*rollout.Turn {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clip(a.Turns[len(a.ranks):])
}

// find returns the recorded form of a turn that Ask has returned, or nil. The receiver and the turn may be nil.
func (a *Asked) find(t *rollout.Turn) *rollout.Turn {
	if a == nil || t == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, recorded := range a.Turns {
		if recorded.Fold == t.Fold {
			return recorded
		}
	}
	return nil
}
