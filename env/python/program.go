package python

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"focus/internal/fault/notice"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// Program is an async function that plays a whole rollout by calling an API.
type Program struct {
	code *code
	fn   string
}

// Program loads a [Program] in all workers. Without a name it is `play`, or the only async function of the file.
func (h *Host) Program(ctx context.Context, path, name string) (*Program, error) {
	p := &Program{code: h.code("player", path, 0, Outages{}), fn: h.name("program")}
	return p, p.code.load(ctx, frame{Fn: p.fn, Kind: "program", Name: name}, &struct{}{})
}

// Playing is a running call of a [Program]. It does not count towards the calls that its worker may have at once.
type Playing struct {
	code   *code
	name   string
	result *call
	// returned is filled by Wait. It is a pointer, because its map would forbid == on Playing.
	returned *returned
}

// returned is the result of a [Program], as the worker has read it from the function's return value.
type returned struct {
	Reward      *float64
	Agents      rollout.AgentScores
	MistakeTurn json.RawMessage `json:"mistake_turn"`
	Metrics     rollout.Metrics
	Output      string
	NoReward    string `json:"no_reward"`
}

// Start calls the function in the worker that plays fewest rollouts. The function gets only the arguments that it names.
// limit is the longest time for which the function may keep its worker busy.
// By the origin of the task, a function in the user's own process gets the row's Python values in place of their JSON.
func (p *Program) Start(ctx context.Context, origin string, args map[string]any, seed int64, limit time.Duration) (*Playing, error) {
	h := p.code.host
	one := &Playing{code: p.code, name: h.name("play"), result: h.expect(), returned: &returned{}}
	err := one.send(ctx, frame{Op: "play", Fn: p.fn, Args: args, Origin: h.origin(origin), Seed: seed, Later: one.result.id}, limit, &struct{}{})
	if err != nil {
		one.cancel(ctx)
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(one.result.home.plays, one.result.id)
		return nil, p.code.marked(err, nil)
	}
	return one, nil
}

// expect reserves the id under which a worker sends the result of a program, and returns the call that receives it.
func (h *Host) expect() *call {
	h.mu.Lock()
	defer h.mu.Unlock()
	slots := slices.DeleteFunc(slices.Clone(h.slots), func(s *slot) bool { return s.broken != nil })
	if len(slots) == 0 {
		slots = h.slots
	}
	s := slices.MinFunc(slots, func(a, b *slot) int { return cmp.Compare(len(a.plays), len(b.plays)) })
	h.lastID++
	c := &call{id: h.lastID, home: s, life: s.life, answer: make(chan answer, 1)}
	s.plays[c.id] = c
	return c
}

// failPlays gives an error to each program that was running in a worker that has ended.
func (s *slot) failPlays(err error) {
	for _, c := range s.plays {
		c.answer <- answer{err: err}
	}
	clear(s.plays)
}

// send sends a frame about the running program to its worker, which answers at once.
func (p *Playing) send(ctx context.Context, f frame, limit time.Duration, out any) error {
	f.Session = p.name
	c, err := f.call(limit, p.code.path)
	if err != nil {
		return err
	}
	c.home = p.result.home
	c.life = p.result.life
	c.together = true
	c.limit = cmp.Or(p.code.host.asked.Limit, closeTime)
	c.patience = importLimit
	if f.Op == "cancel" {
		return p.code.host.queue(c)
	}
	return p.code.host.exchange(ctx, c).read(out)
}

// cancel cancels the function, and does not wait for it.
func (p *Playing) cancel(ctx context.Context) {
	_ = p.send(ctx, frame{Op: "cancel"}, 0, nil) // an error means that the worker has ended, and the function with it
}

// usedAnswer is the answer to the frame `used`.
type usedAnswer struct{ Seconds float64 }

// Used returns the time since the function began. Time in which the worker ran other calls or waited for a CPU does not count.
// It is 0 when the function has ended.
func (p *Playing) Used(ctx context.Context) time.Duration {
	var a usedAnswer
	_ = p.send(ctx, frame{Op: "used"}, 0, &a) // Wait reports any error
	return time.Duration(a.Seconds * float64(time.Second))
}

// MistakeTurn returns the turn that the function has named beside its reward, or nil. Call it after Wait.
func (p *Playing) MistakeTurn() *int { return scoring.MistakeTurn(p.returned.MistakeTurn) }

// Metrics returns the other numbers that the function has returned beside its reward. Call it after Wait.
func (p *Playing) Metrics() rollout.Metrics { return p.returned.Metrics }

// Output returns what the function has returned, as a text. If that is neither a reward nor None, noReward says
// so. Call it after Wait.
func (p *Playing) Output() (text, noReward string) { return p.returned.Output, p.returned.NoReward }

// Wait returns the reward that the function has returned, or nil. The end of ctx cancels the function. If it
// raised an error or kept its worker too long, the error is an [Error] with the cause player_raised or player_time_limit.
func (p *Playing) Wait(ctx context.Context) (*float64, error) {
	select {
	case <-ctx.Done():
		p.cancel(ctx)
		return nil, ctx.Err()
	case a := <-p.result.answer:
		r, err := a.withRemarks(p.returned)
		p.code.warnOfDoubts(ctx, r.doubts)
		p.code.host.noteInputs(r.inputs)
		p.code.host.AddValues(ctx, r.values)
		if r.blocked > longBlocked {
			p.code.warn(notice.PythonBlocked, "blocked", "the function waits without `await`, and all rollouts of its worker wait with it. Use a client such as AsyncOpenAI, and asyncio.to_thread for code that blocks")
		}
		err = p.code.marked(located(p.code.path, err), nil)
		if e, ok := errors.AsType[*Error](err); ok && e.kind == kindRaised {
			if a.starved() {
				// The worker is out of memory, files or threads. Other rollouts can be the cause, so this one
				// must not be scored as if it had raised.
				e.kind = kindLost
			} else if e.exception == "" {
				// Nothing was raised: the function has returned something that is no reward.
				e.kind = kindNumber
			}
		}
		return p.returned.Reward, err
	}
}
