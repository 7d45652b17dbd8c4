package gradients

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"

	"focus/rollout"
)

// draw is a request in which the policy has a choice.
type draw struct {
	task rollout.TaskID
	// request names the branch and the turn, in the same way for each task.
	request string
	seed    int64
	chance  float64
}

// dice decide the choices of the policy.
type dice interface {
	roll(draw) (yes bool)
}

// seeded dice depend only on the seed of the request, as a real server does.
type seeded struct{}

func (seeded) roll(d draw) bool {
	return rand.New(rand.NewPCG(uint64(d.seed), 0)).Float64() < d.chance
}

// script has the outcomes of some requests of a tree.
type script map[string]outcome

type outcome struct {
	yes    bool
	chance float64
}

// exhaustive dice let the tasks of a job play every possible tree once.
//
// Each task takes a waiting script. At a request that its script lacks, it says yes, and leaves a copy that says no
// for a later task. The order of the requests decides which task plays a tree, but not which trees are played.
type exhaustive struct {
	mu      sync.Mutex
	waiting []script
	// trees has nil for a task that found no script. Such a task does not count.
	trees map[rollout.TaskID]*scriptedTree
	// idle counts such tasks since the last one with a script.
	idle int
	// stop ends the job.
	stop func()
}

// maxIdle keeps a job going while its first tasks have begun, but have left no scripts yet.
const maxIdle = 4

func (e *exhaustive) roll(d draw) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, begun := e.trees[d.task]; !begun {
		e.trees[d.task] = e.nextTree()
	}
	tree := e.trees[d.task]
	if tree == nil || d.chance == 0 || d.chance == 1 {
		return seeded{}.roll(d)
	}
	if _, decided := tree.script[d.request]; !decided {
		other := maps.Clone(tree.script)
		other[d.request] = outcome{false, d.chance}
		e.waiting = append(e.waiting, other)
		tree.script[d.request] = outcome{true, d.chance}
	}
	tree.draws = append(tree.draws, d)
	return tree.script[d.request].yes
}

func (e *exhaustive) nextTree() *scriptedTree {
	if len(e.waiting) == 0 {
		e.idle++
		if e.idle == maxIdle {
			e.stop()
		}
		return nil
	}
	tree := &scriptedTree{script: e.waiting[0]}
	e.waiting = e.waiting[1:]
	e.idle = 0
	return tree
}

// scriptedTree is what one task was to play, and what it has asked.
type scriptedTree struct {
	script script
	draws  []draw
}

var errOffScript = errors.New("the same replies gave another tree; if the search draws random numbers, give its trial samples")

// probability returns how often a real policy would play this tree.
func (t *scriptedTree) probability() (float64, error) {
	if len(t.draws) != len(t.script) {
		return 0, errOffScript
	}
	p := 1.0
	requests := map[int64]string{}
	for _, d := range t.draws {
		if other, taken := requests[d.seed]; taken {
			return 0, fmt.Errorf("the requests %s and %s have one seed, so their replies are not independent", other, d.request)
		}
		requests[d.seed] = d.request
		o := t.script[d.request]
		if o.chance != d.chance {
			return 0, errOffScript
		}
		p *= move{yes: o.yes}.probability(o.chance)
	}
	return p, nil
}
