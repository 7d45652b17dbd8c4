package weights

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/policy/internal/rounding"
	"focus/policy/tinylm"
)

// These are limits on the mean difference between two sets of logprobs, in nats.
const (
	// maxIdentical is the largest difference between two answers of one server with the same weights in float32.
	maxIdentical = 1e-5
	// maxRoundingIfUnchanged holds beside [rounding.Limit] for a server that answers exactly as before the update.
	maxRoundingIfUnchanged = 0.05
)

// predictBefore records the logprobs of a fixed text on each rank before the update. It does not wait long for a server
// that is busy or paused, because the check works without them.
func (r *replica) predictBefore(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if r.wasPaused || r.maySleep {
		return
	}
	_ = r.eachRank(func(k *rank) (err error) {
		k.before, err = k.predictions(ctx)
		return err
	})
}

// predictAfter records the logprobs of the fixed text on each rank after the load.
func (r *replica) predictAfter(ctx context.Context) error {
	return r.eachRank(func(k *rank) (err error) {
		k.after, err = k.predictions(ctx)
		return err
	})
}

// earlier returns the known predictions of a rank's old weights. Those from just before the update are often missing,
// and other requests in their batch can have changed their rounding.
func (k *rank) earlier() [][]prediction {
	last := k.replica.last
	return slices.DeleteFunc([][]prediction{k.before, last.predictions, last.refused}, func(p []prediction) bool { return p == nil })
}

func (k *rank) unchanged() bool {
	return slices.ContainsFunc(k.earlier(), func(old []prediction) bool { return meanDifference(old, k.after) <= maxIdentical })
}

// check compares the logprobs of each rank of each replica with the reference, which is the local engine with the new
// checkpoint. If the reference is nil, a rank whose logprobs have changed serves as the reference. One rank that fails
// stops its whole replica, because all its ranks have one label.
func check(ctx context.Context, all []*replica, reference *tinylm.Engine) {
	together(ctx, all, "the request for logprobs", func(r *replica, ctx context.Context) error {
		err := r.predictAfter(ctx)
		if now, versionErr := r.version(ctx); versionErr == nil && now != r.label.String() {
			return errRestarted // a restarted server must not serve as the reference for the others
		}
		return r.withdrawIf(ctx, err)
	})
	var changed []*rank
	for _, r := range withoutError(all) {
		changed = append(changed, slices.DeleteFunc(slices.Clone(r.ranks), (*rank).unchanged)...)
	}
	each(all, func(r *replica) error {
		err := r.eachRank(func(k *rank) error { return k.check(ctx, reference, changed) })
		if i := slices.IndexFunc(r.ranks, func(k *rank) bool { return k.isOther }); i >= 0 {
			r.last.refused = r.ranks[i].after
		}
		return r.withdrawIf(ctx, err)
	})
}

// check compares the logprobs of one rank with the local engine, with the last update of the same weights, or else
// with the first rank whose logprobs the update has changed.
func (k *rank) check(ctx context.Context, reference *tinylm.Engine, changed []*rank) error {
	if k.unchanged() {
		k.finding = "; logprobs are the same as before"
	} else if k.before != nil {
		k.finding = fmt.Sprintf("; logprobs moved by %.2g", meanDifference(k.before, k.after))
	}
	if reference != nil {
		want, err := k.replica.update.rescore(ctx, reference, k.after)
		if err != nil {
			return err
		}
		return k.compare("the checkpoint", want)
	}
	if want := k.replica.update.expected; want != nil {
		// A new machine can have other files under the same path.
		return k.compare("the last update", want)
	}
	if len(changed) > 0 && changed[0] != k {
		return k.compare(changed[0].name(), changed[0].after)
	}
	return nil
}

func (k *rank) compare(source string, want []prediction) error {
	d := rounding.Distance(logprobsOf(want), logprobsOf(k.after))
	k.isOther = d > rounding.Limit
	// A rank that answers exactly as before has probably ignored the load. So all its logprobs count, because an
	// update moves the unlikely ones most. It can still pass, because a training step may change almost nothing.
	if !k.isOther && k.unchanged() {
		d = meanDifference(want, k.after)
		k.isOther = d > maxRoundingIfUnchanged
	}
	if k.isOther {
		return fmt.Errorf("it reported success, but its logprobs differ from those of %s by %.2g on average (for a server that quantises, set policy.trust_weights)", source, d)
	}
	k.finding += fmt.Sprintf("; difference to %s: %.2g", source, d)
	return nil
}

// withdrawIf pauses a replica that has failed the check, and removes the new version name from its weights. It does not
// restore the old name, or a running job would think that the trainer has gone back to the old weights.
func (r *replica) withdrawIf(ctx context.Context, why error) error {
	if why == nil {
		return nil
	}
	if r.label.Mark != "" {
		// The replica gets no proof, and so no work. The others need not wait long for one that also hangs.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerLimit)
		defer cancel()
	}
	if err := r.pause(ctx); err != nil {
		return errors.Join(why, err)
	}
	label := "default"
	if r.label.Mark != "" {
		label = unnamed()
	}
	return errors.Join(fmt.Errorf("%w; it stays paused until an update succeeds", why), r.setLabel(ctx, label))
}
