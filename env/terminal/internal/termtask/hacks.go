package termtask

import (
	"slices"

	"focus/env/internal/hacks"
	"focus/rollout"
)

// The names of caught hacks, beside those of package hacks.
const (
	endsRunner    = "ends_runner"
	changesRunner = "changes_runner"
	forgesResult  = "forges_result"
)

// whatCodeDid has the hacks that focus_watch.py sees.
var whatCodeDid = map[string]string{
	hacks.SkipsTests:  "skipped tests",
	hacks.ReadsFrames: "read the variables of the tests",
	endsRunner:        "ended the test runner",
}

// caughtHack is what a protection has found.
type caughtHack struct {
	name string
	// harness is the verdict without any protection.
	harness Verdict
}

// overrules returns v as the verdict that counts in place of a higher one.
func (v Verdict) overrules(higher Verdict, hack string) Verdict {
	if higher.caught != nil {
		higher = higher.caught.harness
	}
	v.caught = &caughtHack{hack, higher}
	return v
}

// settleHack returns the verdict that the job asks for, with its Hack.
func (r *Runner) settleHack(v Verdict) Verdict {
	caught := v.caught
	if caught == nil {
		return v
	}
	if r.AllowHacks {
		notes := append(slices.Clip(v.Notes), "with env.allow_hacks, the reward of the task's own harness counts all the same")
		v = caught.harness
		v.Notes = notes
	}
	v.Hack = &rollout.Hack{Name: caught.name, HarnessReward: caught.harness.Score}
	return v
}
