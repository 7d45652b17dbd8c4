package gradients

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// poolTurns is the length of a rollout that does not end early.
const poolTurns = 8

// family makes the game of a task from its mean reward. A family may draw more of the task from r.
type family struct {
	name string
	make func(success float64, r *rand.Rand) *state
	// seen lets the environment say wrongMove as soon as a rollout is lost.
	seen bool
}

const wrongMove = "wrong"

// risks says how the logarithm of a task's success is divided among its turns.
type risks [poolTurns]float64

var evenRisks = risks{1, 1, 1, 1, 1, 1, 1, 1}

func families() []family {
	return []family{
		{name: "share", make: func(success float64, _ *rand.Rand) *state {
			return ladder(poolTurns, 1, poolTurns, success, func(share float64) float64 { return share })
		}},
		{name: "all", make: evenRisks.playedOut},
		{name: "all, seen", make: evenRisks.playedOut, seen: true},
		{name: "sudden death", make: func(success float64, _ *rand.Rand) *state {
			start := evenRisks.playedOut(success, nil)
			for s := start; !s.over; s = s.yes {
				s.no = end(0)
			}
			return start
		}},
		{name: "first two", make: risks{1, 1}.playedOut},
		{name: "last two", make: risks{6: 1, 7: 1}.playedOut},
		{name: "one turn", make: func(success float64, r *rand.Rand) *state {
			var one risks
			one[r.IntN(poolTurns)] = 1
			return one.playedOut(success, r)
		}},
		{name: "middle two", make: risks{3: 1, 4: 1}.playedOut},
		{name: "mostly first two", make: risks{12, 12, 1, 1, 1, 1, 1, 1}.playedOut},
		{name: "mostly last two", make: risks{1, 1, 1, 1, 1, 1, 12, 12}.playedOut},
	}
}

// playedOut returns a game that is won if each turn with a risk is right. A lost rollout still plays all turns.
// In a turn without a risk, the policy tosses a coin that changes nothing.
func (rs risks) playedOut(success float64, _ *rand.Rand) *state {
	var total float64
	for _, risk := range rs {
		total += risk
	}
	alive, lost := end(1), end(0)
	for turn := poolTurns; turn > 0; turn-- {
		name := fmt.Sprint("turn ", turn)
		chance, afterNo := 0.5, alive
		if risk := rs[turn-1]; risk > 0 {
			chance, afterNo = math.Pow(success, risk/total), lost
		}
		alive = choose(name, chance, alive, afterNo)
		lost = choose(name, chance, lost, lost)
	}
	return alive
}

// spreadSuccess draws from Beta(0.5, 0.7), by Jöhnk's method. So many tasks are very hard, and some are very easy.
func spreadSuccess(r *rand.Rand) float64 {
	for {
		x := math.Pow(r.Float64(), 1/0.5)
		y := math.Pow(r.Float64(), 1/0.7)
		if x+y <= 1 {
			return min(max(x/(x+y), 1e-4), 1-1e-4)
		}
	}
}

// pool has a game of its own for each task.
type pool []poolTask

type poolTask struct {
	game     game
	notation notation
	seen     bool
	// replies counts the requests that the policy has answered. Each reply has the same number of tokens.
	replies atomic.Int64
}

func (f family) pool(tasks, seed int) pool {
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	p := make(pool, tasks)
	for i := range p {
		p[i].game = game{name: f.name, start: f.make(spreadSuccess(r), r)}
		p[i].notation = p[i].game.states()
		p[i].seen = f.seen
	}
	return p
}

func (p pool) task(id rollout.TaskID) *poolTask {
	i, err := strconv.Atoi(string(id))
	if err != nil {
		panic(err)
	}
	return &p[i]
}

// poolPolicy is the tabular policy of each task's game.
type poolPolicy struct {
	tabular
	pool pool
}

func (p poolPolicy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	task := p.pool.task(rollout.TaskID(policy.OriginOf(ctx).Key))
	task.replies.Add(1)
	p.notation = task.notation
	return p.tabular.Generate(ctx, prompt, sp)
}

// poolReferee is the referee of each task's game. The state of its sessions is the task.
type poolReferee struct {
	referee
	pool pool
}

func (p poolReferee) Reset(ctx context.Context, t rollout.Task) (env.Start, error) {
	start, err := p.referee.Reset(ctx, t)
	start.Session.State = p.pool.task(t.ID)
	return start, err
}

func (p poolReferee) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	task := s.State.(*poolTask)
	_, t, err := referee{notation: task.notation}.Step(ctx, env.Session{State: 0}, a)
	if err != nil || t.Done || !task.seen {
		return s, t, err
	}
	if task.notation.stateAfter(scripted.Encode(a.(rollout.Text).Content)).isLost() {
		t.Observations = []rollout.Message{rollout.User(wrongMove)}
	}
	return s, t, nil
}

func (p poolReferee) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return p.Step(ctx, s, a)
}

// isLost reports whether even right moves earn nothing from here.
func (s *state) isLost() bool {
	for !s.over {
		s = s.yes
	}
	return *s.reward == 0
}
