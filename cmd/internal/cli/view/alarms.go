package view

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// alarm is something that is worth a look. Query or Show lead to the rollouts behind it.
type alarm struct {
	Text, Query, Show string
}

// Limits of the alarms.
const (
	silence      = 10 * time.Second
	slowRollouts = 5
	flatShare    = 0.5
	cutShare     = 0.25
	badShare     = 0.1
	slowServer   = 2
)

// alarms returns what is wrong with a run, the most urgent first.
func (s *snapshot) alarms(history []rundir.Progress, now time.Time) []alarm {
	f := s.facts()
	sum := f.sum
	var out []alarm
	say := func(a alarm, format string, args ...any) {
		a.Text = fmt.Sprintf(format, args...)
		out = append(out, a)
	}
	if s.Trouble != "" {
		say(alarm{}, "%s", s.Trouble)
	}
	for _, d := range s.Damaged {
		say(alarm{}, "The numbers on this page are without the rollouts of a shard that cannot be read: %s", d)
	}
	if s.Loading() {
		return out // the shares of a part are not those of the run
	}
	workers := workersByState(s.Last)
	if s.Running && len(workers) > 0 && workers["up"]+workers["joining"] == 0 {
		say(alarm{}, "No worker is up; start one with focus work")
	}
	if n := workers["refused"] + workers["failed"]; n > 0 {
		say(alarm{}, "%s could not run the job; the table of workers says why", plural(n, "worker"))
	}
	if s.Running && !s.Measured.IsZero() {
		if quiet := now.Sub(s.Measured); quiet > silence && (len(workers) == 0 || quiet > 2*silence) { // with workers, lines can be 10 s apart
			say(alarm{}, "The job has written no metrics for %s", took(quiet.Seconds()))
		} else if wait, usual := sinceLast(history), f.median; usual > 0 && wait > slowRollouts*usual && (!s.Driven || s.Last.InFlight > 0) {
			say(alarm{}, "No rollout has finished for %s; half of them take less than %s", took(wait), took(usual))
		}
	}
	if n := sum.Stops[rollout.StopFailed]; n > 0 {
		say(alarm{Query: "is:failed"}, "%s failed because of the infrastructure (%s)", plural(n, "rollout"), percent(n, sum.Rollouts))
	}
	if f.broken > 0 {
		say(alarm{Query: "is:error"}, "The environment or a reward broke in %s (%s). The first error is %s", plural(f.broken, "rollout"), percent(f.broken, sum.Rollouts), f.firstError)
	}
	if n := sum.Stops[rollout.StopProgramFailed]; n > 0 {
		say(alarm{Query: "stop:program_failed"}, "The program crashed in %s (%s), which counts as a mistake of the model", plural(n, "rollout"), percent(n, sum.Rollouts))
	}
	if f.hacks > 0 {
		say(alarm{Query: "is:hack"}, "A reward hack was caught in %s (%s)", plural(f.hacks, "rollout"), percent(f.hacks, sum.Rollouts))
	}
	if never, always := s.flat(); sum.NoSpread > 0 && float64(sum.NoSpread) > flatShare*float64(sum.Tasks) {
		unit := "task"
		if sum.Repeats > 0 {
			unit = "group"
		}
		say(alarm{Query: "is:zero-variance", Show: "tasks"}, "%d of %s have zero variance (all their rollouts have the same reward), so they give no gradient: %d always succeed, %d never",
			sum.NoSpread, plural(sum.Tasks, unit), always, never)
	}
	if float64(sum.Truncated) > cutShare*float64(sum.Rollouts) {
		limit, ended := tally.MainLimit(sum.Stops)
		if 2*ended < sum.Truncated {
			limit = rollout.StopMaxTokens // most of them went on after a cut reply
		}
		l := s.Last.Limits
		cure := cmp.Or(l.InvalidCallAdvice(limit), l.InvalidBeforeCut.Advice(sum.Truncated), l.Cure(limit))
		say(alarm{Query: "is:truncated"}, "A limit truncated %s (%s), most often %s. %s", plural(sum.Truncated, "rollout"), percent(sum.Truncated, sum.Rollouts), limit, cure)
	}
	if mistakes, turns := s.mistakeShare(); float64(mistakes) > badShare*float64(turns) {
		say(alarm{Show: "mistakes"}, "In %s of %s the model made a mistake and was told so (%s)", count(mistakes), plural(turns, "sampled turn"), percent(mistakes, turns))
	}
	if slow, fast, times := s.servers(); times >= slowServer {
		say(alarm{}, "The server %s needs %.1f times as long for a token as %s", slow, times, fast)
	}
	if n := s.Manifest.Deleted; n > 0 {
		say(alarm{}, "The tables lack older rollouts: the run has lost %s, deleted by hand or to stay below output.max_mib", plural(n, "file"))
	}
	for _, w := range s.Notices {
		say(alarm{}, "%s", w.Headline())
	}
	return out
}

func workersByState(p rundir.Progress) map[string]int {
	states := map[string]int{}
	for _, w := range p.Workers {
		states[w.State]++
	}
	return states
}

// sinceLast returns the seconds since the number of finished rollouts last changed.
func sinceLast(history []rundir.Progress) float64 {
	if len(history) == 0 {
		return 0
	}
	last := history[len(history)-1]
	for _, p := range slices.Backward(history) {
		if p.Finished != last.Finished {
			return last.Elapsed - p.Elapsed
		}
	}
	return last.Elapsed
}

// flat counts the tasks whose rollouts all have the same reward: those without a success, and the others.
func (s *snapshot) flat() (never, always int) {
	for _, p := range s.Parts {
		solved := make([]bool, len(p.head.Trees))
		for _, e := range p.entries() {
			if e.Success() && !e.Probe {
				solved[e.Tree] = true
			}
		}
		for i, t := range p.head.Trees {
			switch {
			case !t.ZeroSpread || p.isHidden(int32(i)):
			case solved[i]:
				always++
			default:
				never++
			}
		}
	}
	return never, always
}

// servers compares the slowest server with the fastest one.
func (s *snapshot) servers() (slow, fast string, times float64) {
	all := map[string]dataset.ServerTime{}
	for _, p := range s.Parts {
		for name, t := range p.head.Servers {
			all[name] = dataset.ServerTime{Tokens: all[name].Tokens + t.Tokens, Micros: all[name].Micros + t.Micros}
		}
	}
	least, most := 0.0, 0.0
	for name, t := range all {
		if t.Tokens == 0 || t.Micros == 0 {
			continue
		}
		per := float64(t.Micros) / float64(t.Tokens)
		if per > most {
			most, slow = per, name
		}
		if least == 0 || per < least {
			least, fast = per, name
		}
	}
	if least == 0 {
		return "", "", 0
	}
	return slow, fast, most / least
}
