package contexts

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"focus/internal/content"
	"focus/rollout"
)

// Asked records what a context manager's questions to the policy have done in one step. The agent makes it,
// [Compaction.Ask] and [Compaction.Act] fill it, and the agent reads it afterwards. So the record counts also if the
// manager returns no result. Most managers never touch it.
type Asked struct {
	// Spent counts further ids of MaxRolloutTokens that the questions cannot use, besides the ids that the rollout has
	// sampled. For a context tool, these are the ids of the reply that calls it, and a reserve.
	Spent int
	// EnvIsClosed says that the rollout has used its last step, so the tools of the task run no more.
	EnvIsClosed bool
	// Legacy is set for a resumed run of an earlier release. There, no call of Ask changes the seed or the budget of another.
	Legacy bool

	// Turns has the turns of the questions, in the form and the order in which they join the rollout.
	Turns []*rollout.Turn
	// SubAgents has the stop reason of each sub-agent, for the summary of the run. The manager may add to it.
	SubAgents []rollout.StopReason
	// HasActed says that a question has acted in the task's environment. Env and Workspace are then the session after
	// its last action.
	HasActed  bool
	Env       any
	Workspace rollout.Workspace
	// HasEnded says that the last turn of the questions ends the rollout.
	HasEnded bool

	mu     sync.Mutex
	closed bool
	// seeds has the names of the seeds that are in use, by a recorded turn or by a running request.
	seeds map[string]bool
	// ranks has a sort key for each turn that was asked for outside the agent's goroutine. These turns stand first in
	// Turns, in the same order.
	ranks []string
	// sampled has the number of sampled ids of each turn that was asked for in the agent's goroutine.
	sampled map[*rollout.FoldConversation]int
}

// Close ends the record, and returns its turns. A call of Ask that ends later is not recorded.
func (a *Asked) Close() []*rollout.Turn {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	return a.Turns
}

// request is one call of [Compaction.Ask], with the seed and the budget that it was given.
type request struct {
	// isOrdered says that the call comes from the agent's goroutine, so that its order among the calls is
	// the same in every run.
	isOrdered bool
	// number and variant together decide the seed of the request, and seed is their combined name. Among the requests
	// with one number, only one has an empty variant.
	number        int
	variant, seed string
	// repeats counts the earlier requests that have asked for the same seed.
	repeats int
	// conversation is the number that tells a separate question's conversation from the others of the same step.
	conversation int
	// spent counts further ids of the rollout's budget that the reply cannot use, besides the ids of the rollout and of
	// the question's earlier turns.
	spent int
	// rank is the sort key of the request's turn among the recorded turns. It is empty for a call from
	// the agent's goroutine.
	rank string
}

// unorderedConversations sets the range of numbers for conversations whose number is a hash of their seed. The range
// begins at this value, and has as many numbers.
const unorderedConversations = 1 << 29

// begin gives a call of Ask its seed and its budget. Neither depends on how fast other goroutines are, except that
// equal calls can swap their results. The receiver may be nil.
func (a *Asked) begin(r *request, earlier []*rollout.Turn, q *Question, prompt rollout.Tokens) {
	r.number = cmp.Or(q.Number, len(earlier)+1)
	r.conversation = r.number
	if a == nil {
		return
	}
	r.spent = a.Spent
	if a.Legacy {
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
		r.spent += a.sampledBesides(earlier)
	case q.Number > 0:
		a.takeSeed(r, "")
		r.rank = fmt.Sprintf("%09d-%09d", r.number, r.repeats)
	default:
		// Each call from another goroutine gets its seed from a hash of what it asks. If the first of them kept the
		// seed of its number, the scheduler would decide the replies.
		digest := digestOf(earlier, q, prompt)
		a.takeSeed(r, fmt.Sprintf("-%x", digest))
		// The sort key begins with the key of the previous turn, so a follow-up comes right after its question.
		r.rank = fmt.Sprintf("%s/%016x-%09d", a.rankOfLast(earlier), digest, r.repeats)
	}
	// Another request may have the same number, so the conversation's number comes from the seed instead.
	if r.variant != "" {
		r.conversation = unorderedConversations + int(uint64(rollout.DeriveSeed(r.seed))%unorderedConversations)
	}
}

// takeSeed gives a request a seed that no other request has. It counts up the variant until the name is free.
func (a *Asked) takeSeed(r *request, variant string) {
	r.variant = variant
	for a.seeds[fmt.Sprint(r.number, r.variant)] {
		r.repeats++
		r.variant = fmt.Sprintf("%s-again-%d", variant, r.repeats)
	}
	r.seed = fmt.Sprint(r.number, r.variant)
	if a.seeds == nil {
		a.seeds = map[string]bool{}
	}
	a.seeds[r.seed] = true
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

// sampledBesides counts the ids that the questions of the agent's goroutine have sampled, except in the given turns.
func (a *Asked) sampledBesides(turns []*rollout.Turn) (total int) {
	for fold, ids := range a.sampled {
		if !slices.ContainsFunc(turns, func(t *rollout.Turn) bool { return t.Fold == fold }) {
			total += ids
		}
	}
	return total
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
	delete(a.seeds, r.seed)
}

// add records the turn that answers a request. The receiver may be nil.
func (a *Asked) add(r *request, t *rollout.Turn) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.closed:
	case r.rank != "":
		at, _ := slices.BinarySearch(a.ranks, r.rank)
		a.ranks = slices.Insert(a.ranks, at, r.rank)
		a.Turns = slices.Insert(slices.Clip(a.Turns), at, t)
	default:
		if a.sampled == nil {
			a.sampled = map[*rollout.FoldConversation]int{}
		}
		a.sampled[t.Fold] = t.Context.Len() - t.PrefixLen
		a.Turns = append(a.Turns, t)
	}
}

// inOrder returns the turns that were asked for in the agent's goroutine, in the order of their calls.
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

// agentsStep is the prefix of the names of the functions from which the agent calls a context manager, as
// a stack trace shows them.
const agentsStep = "focus/agent.(*step)."

// isAgentsGoroutine reports whether the caller runs in the goroutine in which the agent has called the manager. Only
// there is the order of calls the same in every run. Nothing but the stack tells: a goroutine gets the same
// Compaction and the same context, and whether two calls overlap is a matter of timing.
func isAgentsGoroutine() bool {
	var counters [64]uintptr
	for skip := 0; ; skip += len(counters) {
		n := runtime.Callers(skip, counters[:])
		frames := runtime.CallersFrames(counters[:n])
		for more := n > 0; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			if strings.HasPrefix(frame.Function, agentsStep) {
				return true
			}
		}
		if n < len(counters) {
			return false
		}
	}
}
