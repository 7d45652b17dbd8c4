package agent

import (
	"fmt"
	"iter"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// askForArrays adds the per-token arrays of the job to the parameters of a request. The server need not send rows that
// an earlier turn already has for the beginning of the prompt. askForArrays returns that turn, or nil.
func (x *exchange) askForArrays(sp *rollout.SamplingParams) (earlier *rollout.Turn) {
	a := x.agent
	if sp.Temperature == 0 {
		sp.TopLogprobs = 0 // a greedy fold draws from no distribution
	}
	if len(a.cfg.Arrays) == 0 {
		return nil
	}
	sp.Arrays = a.cfg.Arrays
	// A sampling mask exists only if the request samples from a truncated distribution. A fold can have
	// other parameters than the job, for example the temperature 0.
	if !sp.Truncates() || sp.Temperature == 0 {
		sp.Arrays = slices.DeleteFunc(slices.Clone(sp.Arrays), func(name string) bool { return name == rollout.ArraySamplingMask })
	}
	// Folds and task turns have different first messages. So the newest turn with the request's own tag may share more
	// of the prompt than the newest turn of all.
	for _, turns := range []iter.Seq[*rollout.Turn]{x.Before, tagged(x.Before, a.cfg.tag), a.cfg.before, tagged(a.cfg.before, a.cfg.tag)} {
		if turns == nil {
			continue
		}
		if t, rows := rollout.Held(turns, x.Prompt.Tokens); rows > sp.ArraysFrom {
			earlier = t
			sp.ArraysFrom = rows
		}
	}
	return earlier
}

func tagged(turns iter.Seq[*rollout.Turn], tag rollout.Tag) iter.Seq[*rollout.Turn] {
	if turns == nil {
		return nil
	}
	return func(yield func(*rollout.Turn) bool) {
		for t := range turns {
			if t.Tag == tag && !yield(t) {
				return
			}
		}
	}
}

// checkArrays returns an error unless the turn has all rows of each per-token array that its request asked for.
func checkArrays(t *rollout.Turn) error {
	names := t.Sampling.Arrays
	if t.Sampling.TopLogprobs > 0 {
		names = append([]string{rollout.ArrayTopIDs, rollout.ArrayTopLogprobs}, names...)
	}
	for _, name := range names {
		at := t.PrefixLen
		end := t.Context.Len()
		if slices.ContainsFunc(t.Arrays, func(a rollout.Array) bool { return a.Name == name && a.Prompt }) {
			// An array that covers the prompt has a row for each id that the model has read. The model has not read the
			// last sampled id.
			at = t.Sampling.ArraysFrom
			end--
		}
		for _, a := range t.Arrays {
			if a.Name == name && a.Start == at && a.Check() == nil {
				at = a.End()
			}
		}
		// The parts of an array must leave no gap, or a trainer would pair rows with the wrong ids.
		if at != end {
			return &policy.Error{Kind: policy.KindBadReply, Server: t.Server, Detail: fmt.Sprintf("the rows of %s end at position %d, not at %d", name, at, end)}
		}
	}
	return nil
}
