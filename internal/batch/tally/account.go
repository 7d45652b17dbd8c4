package tally

import (
	"focus/internal/host/account"
	"focus/rollout"
)

// Account says where the time of some rollouts went.
type Account struct {
	Rollouts int             `json:"rollouts"`
	Mean     rollout.Seconds `json:"mean"`
	// Slowest has the seconds of the rollout with the largest total, and SlowestID names it.
	Slowest   rollout.Seconds   `json:"slowest"`
	SlowestID rollout.RolloutID `json:"slowest_rollout"`
}

func (a *Account) add(o Account) {
	if o.Rollouts == 0 {
		return
	}
	a.Rollouts += o.Rollouts
	difference := account.Add(o.Mean, -1, a.Mean)
	a.Mean = account.Add(a.Mean, float64(o.Rollouts)/float64(a.Rollouts), difference)
	if o.Slowest.Total() > a.Slowest.Total() {
		a.Slowest = o.Slowest
		a.SlowestID = o.SlowestID
	}
}

// Since returns the account of the rollouts that were added to an earlier state of a. It has no slowest rollout if
// that was an earlier one.
func (a Account) Since(earlier Account) Account {
	n := a.Rollouts - earlier.Rollouts
	if n <= 0 {
		return Account{}
	}
	out := Account{Rollouts: n}
	out.Mean = account.Add(a.Mean, float64(earlier.Rollouts)/float64(n), account.Add(a.Mean, -1, earlier.Mean))
	if a.SlowestID != earlier.SlowestID {
		out.Slowest = a.Slowest
		out.SlowestID = a.SlowestID
	}
	return out
}

// Timed counts the seconds of a rollout.
func (c *Counters) Timed(id rollout.RolloutID, s rollout.Seconds) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Seconds.add(Account{Rollouts: 1, Mean: s, Slowest: s, SlowestID: id})
}
