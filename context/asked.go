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

// Asked records what the questions of a manager have done in one step. The agent makes it, [Compaction.Ask] and
// [Compaction.Act] fill it, and the agent reads it afterwards. So the record counts also if the manager returns no
// result. Most managers never touch it.
type Asked struct {
	// Spent counts the ids that the questions cannot use, besides those of the rollout. For a context tool, these
	// are the ids of the reply that calls it, and a reserve.
	Spent int
	// EnvIsClosed says that the rollout has used its last step, so the tools of the task run no more.
	EnvIsClosed bool
	// Legacy is set for a resumed run of an earlier release. There, no call of Ask changes the seed or the budget of another.
	Legacy bool

	// Turns has the turns in the form and the order in which the rollout gets them.
	Turns []*rollout.Turn
	// SubAgents has the stop reason of each sub-agent, for the summary of the run. The manager may add to it.
	SubAgents []rollout.StopReason
	// Env and Workspace are the session after the last action, if HasActed.
	HasActed  bool
	Env       any
	Workspace rollout.Workspace
	// HasEnded says that the last of the turns ends the rollout.
	HasEnded bool

	mu     sync.Mutex
	closed bool
	// seeds has the names of the seeds that a turn or a running request has.
	seeds map[string]bool
	// ranks orders the turns that other goroutines have asked for. Those are the first len(ranks) of Turns.
	ranks []string
	// sampled counts the ids of the turns that the agent's goroutine has asked for.
	sampled map[*rollout.FoldConversation]int
}

// Close ends the record, and returns its turns. A call of Ask that ends later is not recorded.
func (a *Asked) Close() []*rollout.Turn {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	return a.Turns
}

// request is one call of Ask.
type request struct {
	// isOrdered says that the call comes from the agent's goroutine.
	isOrdered bool
	// number and variant decide the seed, and seed is its name. Only one request with a number has no variant.
	number        int
	variant, seed string
	// repeats counts the earlier requests that have asked for the same seed.
	repeats int
	// conversation tells a separate question from the others of the step.
	conversation int
	// spent counts the ids that the reply cannot use, besides those of the rollout and of its earlier turns.
	spent int
	// rank is empty for a call from the agent's goroutine. Otherwise it places the turn in the record.
	rank string
}

// unorderedConversations is the first number, and the count of the numbers, for conversations that have no order.
const unorderedConversations = 1 << 29

// begin gives a call its seed. Nothing in the result depends on how fast other goroutines are, except that equal calls
// can swap their results. a may be nil.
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
		// If the first of these calls kept the seed of its number, the scheduler would choose the rows.
		digest := digestOf(earlier, q, prompt)
		a.takeSeed(r, fmt.Sprintf("-%x", digest))
		// A rank begins with the rank of the turn before, so a follow-up comes right after its question.
		r.rank = fmt.Sprintf("%s/%016x-%09d", a.rankOfLast(earlier), digest, r.repeats)
	}
	if r.variant != "" { // another request may have the same number
		r.conversation = unorderedConversations + int(uint64(rollout.DeriveSeed(r.seed))%unorderedConversations)
	}
}

// takeSeed gives r the first variant that no request with its number has.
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

// digestOf returns the same number for calls that ask the same.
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

// sampledBesides counts the ids that the agent's goroutine has asked for in other turns than these.
func (a *Asked) sampledBesides(turns []*rollout.Turn) (total int) {
	for fold, ids := range a.sampled {
		if !slices.ContainsFunc(turns, func(t *rollout.Turn) bool { return t.Fold == fold }) {
			total += ids
		}
	}
	return total
}

// rankOfLast returns the rank of the last turn, or "" if it has none.
func (a *Asked) rankOfLast(turns []*rollout.Turn) string {
	for i, rank := range a.ranks {
		if len(turns) > 0 && a.Turns[i].Fold == turns[len(turns)-1].Fold {
			return rank
		}
	}
	return ""
}

// cancel frees the seed of a request that has got no reply, so that another attempt has the same. a may be nil.
func (a *Asked) cancel(r *request) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.seeds, r.seed)
}

// add records the turn of a request. a may be nil.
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

// inOrder returns the turns that the agent's goroutine has asked for. a may be nil.
func (a *Asked) inOrder() []*rollout.Turn {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clip(a.Turns[len(a.ranks):])
}

// find returns the recorded form of a turn that Ask has returned, or nil. a and t may be nil.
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

// agentsStep begins the names of the functions from which the agent calls a manager.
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
