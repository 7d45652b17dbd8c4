package search

import (
	"context"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"

	"focus/rollout"
)

const (
	// maxIdleCalls is the maximum number of calls in a row that give a search nothing to wait for. It ends a loop over
	// finished nodes, which costs no budget, so that nothing else would end it.
	maxIdleCalls = 10_000
	// maxCalls is the maximum number of calls for which one search may wait. It ends endless loops that
	// the budget does not.
	maxCalls = 1 << 17
)

// FuncTree is what a [Func] is given: the tree of one task. Its methods must be called one after another, because
// the order of overlapping calls would depend on timing. To do things at the same time, pass several arguments to one
// call.
type FuncTree struct {
	// Root is the node at the start of the task, before any reply.
	Root *FuncNode
	// Task is the task of the tree. It can include the ground truth, which the policy does not see.
	Task rollout.Task
	// Rand has random numbers that depend only on the seed of the run and on the task.
	Rand *rand.Rand
	// Answer can be set to a finished node. An evaluation then takes its rollout for the result of the search.
	Answer *FuncNode
	// State lasts from one group of the task to its next, as JSON of at most 64 KiB, so a number comes back as a float64.
	// An estimator in Python gets it as its `state` after the search. It needs [Func].UsesState.
	State map[string]any
	// Shared has the numbers that the searches of earlier groups have added, of any task. Do not change it. It needs
	// [Func].UsesShared.
	Shared map[string]float64
	// AddShared changes a shared number for later groups: its value becomes keep × value + amount. So a keep of 1 sums, a
	// smaller one forgets, and 0 sets. The search fails if amount is not finite, or if it adds a name to 1,024 others.
	AddShared func(name string, amount, keep float64)

	run   *FuncRun
	yield func(struct{}) bool
	// inUse is locked during each call, and after the function has returned.
	inUse sync.Mutex
	// calls counts the calls of the tree that have waited for an answer. idleCalls counts the latest calls in a row
	// that had nothing to wait for.
	calls, idleCalls int
	// ended is the error with which the search's function was told to return, or nil.
	ended error
}

// Fork says from which nodes the policy goes on, and how.
type Fork struct {
	// From has the nodes to continue. List a node several times to get several branches; see [FuncNode.Times].
	From []*FuncNode
	// Steps ends each path after this many replies or segments. If the context is then full, the path also has the
	// fold that follows. Default 0: a path goes to the end of its rollout.
	Steps int
	// Probe plays rollouts that only estimate the value of their node, and are not trained. Their paths have only their
	// last node. It cannot be used with Steps or Apart.
	Probe bool
	// Apart compares the new branches of a node only with each other. Set it if you choose a node by what was sampled
	// after it.
	Apart bool
	// Chance lets each branch go on only with this chance, from 0.001 to 1. A lot stops the others: their path has one
	// node that is [FuncNode.Stopped]. Their turns so far are trained as if they earned nothing more, and a survivor
	// counts 1/Chance times. So the gradient stays true, and costs less if such paths seldom earn more. It cannot be
	// used at the root, or with Probe, Apart, Begin or Say. Default 0: every branch goes on.
	Chance float64
	// Begin is a text with which the next reply begins. Inside an unfinished reply, it is the text with which that
	// reply goes on. It is not trained.
	Begin string
	// Say has messages of the user or the system that come before the next reply. They are not trained. Only branches
	// with the same Begin and Say are compared.
	Say []rollout.Message
}

// Path has the new nodes of one branch, from top to bottom. It is never empty.
type Path []*FuncNode

// End returns the last node of the path.
func (p Path) End() *FuncNode { return p[len(p)-1] }

// forkCall is a [Fork] as it is played: the ids of its unfinished nodes, and how to continue them.
type forkCall struct {
	from []NodeID
	how  Pick
}

// Expand lets the policy go on once from each node of each fork, all at the same time, and returns their paths in
// that order. The path of a finished node has just that node. A rollout that fails is no error; see [FuncNode.Failed].
func (t *FuncTree) Expand(forks ...Fork) ([]Path, error) {
	if err := t.enter("Expand"); err != nil {
		return nil, err
	}
	defer t.leave()
	calls, err := t.callsOf(forks)
	if err != nil {
		return nil, t.end(t.run.refuse(err))
	}
	played, err := t.play(calls)
	if err != nil {
		return nil, err
	}
	var paths []Path
	for _, f := range forks {
		for _, n := range f.From {
			if n.Done() {
				paths = append(paths, Path{n})
				continue
			}
			paths = append(paths, t.pathOf(played[0]))
			played = played[1:]
		}
	}
	return paths, nil
}

func (t *FuncTree) callsOf(forks []Fork) (calls []forkCall, err error) {
	for _, f := range forks {
		given := &rollout.Hint{Begin: f.Begin, Say: slices.Clone(f.Say)}
		c := forkCall{how: Pick{Decisions: f.Steps, Probe: f.Probe, Apart: f.Apart, Chance: f.Chance, Hint: given}}
		for _, n := range f.From {
			switch {
			case n == nil:
				// The parent of the root is nil, so a search can get here on the made-up turns of the check at the
				// start. That is why this is no misuse error.
				panic("Expand got a nil node")
			case n.run != t.run:
				return nil, misusef("Expand got a node of another task: keep nodes in local variables")
			case !n.Done():
				c.from = append(c.from, n.ID)
			}
		}
		if c.from != nil {
			calls = append(calls, c)
		}
	}
	return calls, nil
}

// play requests one round of expansions, and waits for their paths.
func (t *FuncTree) play(calls []forkCall) ([][]*Node, error) {
	if calls == nil {
		t.countIdle("Expand")
		return nil, nil
	}
	answer, err := t.wait(calls, func(context.Context) (any, error) { return nil, t.run.addAll(calls) })
	paths, _ := answer.([][]*Node)
	return paths, err
}

func (r *FuncRun) addAll(calls []forkCall) error {
	for _, c := range calls {
		if at := slices.IndexFunc(c.from, func(id NodeID) bool { return r.nodes[id].isReleased }); at >= 0 {
			return r.refuse(misusef("Expand: node %d was released", c.from[at]))
		}
		if err := r.Add(c.from, c.how); err != nil {
			return r.refuse(misusef("Expand: %v", err))
		}
	}
	return nil
}

func (t *FuncTree) pathOf(nodes []*Node) Path {
	path := make(Path, len(nodes))
	for i, n := range nodes {
		path[i] = t.run.nodeAt(n.ID)
	}
	return path
}

// Release says that these nodes will not be expanded again, so a job can close their sessions before the tree is
// done. It changes no row, and the nodes can still be read. It is worth calling if sessions are large, as sandboxes are.
func (t *FuncTree) Release(nodes ...*FuncNode) {
	if t.enter("Release") != nil {
		// Release returns no error. The search's next call that waits reports it.
		return
	}
	defer t.leave()
	for _, n := range nodes {
		// A finished rollout is not released, because a reward may still need its session.
		if n.run == t.run && n.ID != Root && !n.Done() && !n.isReleased {
			n.isReleased = true
			t.run.leftBehind = append(t.run.leftBehind, n.node)
		}
	}
}

// enter begins a call, which must end with leave. It returns an error instead if the search has failed, or another call
// is under way.
func (t *FuncTree) enter(method string) error {
	if !t.inUse.TryLock() {
		return t.run.refuse(misusef("%s was called while another goroutine used the tree: pass several arguments to one call", method))
	}
	if t.ended == nil && t.end(t.run.refused()) == nil {
		return nil
	}
	defer t.leave()
	// A function that goes on calling after an error gets a panic, because it could otherwise loop for ever.
	// [FuncRun.start] recovers it. The first calls get only the error: they can come from goroutines of the function,
	// in which nothing recovers a panic.
	t.idleCalls++
	if t.idleCalls > maxIdleCalls {
		panic(t.ended)
	}
	return t.ended
}

func (t *FuncTree) leave() { t.inUse.Unlock() }

// close refuses all further calls. It waits for the call of a goroutine that the function has left behind, because
// that goroutine must be the one that gets the answer.
func (t *FuncTree) close() {
	if t.inUse.TryLock() {
		return
	}
	_ = t.run.refuse(misusef("the search has returned while another goroutine used the tree: wait for that goroutine"))
	t.inUse.Lock()
}

// end records the error with which the search's function is told to return, and returns it. A nil error lets the
// function go on.
func (t *FuncTree) end(err error) error {
	t.ended = err
	return err
}

func (t *FuncTree) countIdle(method string) {
	t.idleCalls++
	if t.idleCalls > maxIdleCalls {
		panic(method + " has had nothing to do 10,000 times in a row: end the loop when all its nodes are done")
	}
}

// wait suspends the search's function until [FuncRun.Plan] has answered its call. A call that an earlier execution has
// made gets its old answer at once.
func (t *FuncTree) wait(request any, serve func(context.Context) (any, error)) (any, error) {
	r := t.run
	number := t.calls
	t.calls++
	t.idleCalls = 0
	if number >= maxCalls {
		return nil, t.end(r.refuse(misusef("the search has waited more than %d times: give its loop an end", maxCalls)))
	}
	if number < len(r.calls) {
		if !reflect.DeepEqual(request, r.calls[number].request) {
			return nil, t.end(r.refuse(errDiverged))
		}
		return r.calls[number].answer, nil
	}
	c := &call{request: request, serve: serve}
	r.calls = append(r.calls, c)
	r.unserved = c
	if !t.yield(struct{}{}) {
		return nil, t.end(ErrEnded)
	}
	return c.answer, nil
}
