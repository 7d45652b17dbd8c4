package weights

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"focus/internal/fault/notice"
	"focus/policy/internal/checkpoint"
)

const checksumStep = "the request for checksums"

// usesChecksums reports whether this update should ask the servers for checksums of their weights, which takes time.
// Checksums do not cover a LoRA adapter.
func (u *Update) usesChecksums() bool {
	adapter := u.Checkpoint != nil && u.Checkpoint.Adapter
	// Without checksums, the next load of a server that has lost an update would look like a success.
	return u.Text != nil && !adapter && (u.doubted || u.History.wantsChecksums())
}

// readChecksumsBefore gets the checksums of the paused servers' old weights, unless they are known from the last update.
func (u *Update) readChecksumsBefore(ctx context.Context, all []*replica) {
	if !u.usesChecksums() {
		return
	}
	unknown := slices.DeleteFunc(slices.Clone(all), func(r *replica) bool { return r.sumsBefore != nil || r.maySleep })
	u.readChecksumsInto(ctx, unknown, func(r *replica) *[]checksums { return &r.sumsBefore })
}

// readChecksumsAfter gets the checksums of the servers' new weights.
func (u *Update) readChecksumsAfter(ctx context.Context, all []*replica) {
	u.readChecksumsInto(ctx, all, func(r *replica) *[]checksums { return &r.sumsAfter })
}

// readChecksumsInto stores the checksums of each replica in one of its fields. A replica that gives none answers at
// once, which says nothing about the time that the others need for theirs.
func (u *Update) readChecksumsInto(ctx context.Context, all []*replica, field func(*replica) *[]checksums) {
	hasHashed := func(r *replica) bool { return *field(r) != nil }
	mayHash := slices.ContainsFunc(withoutError(all), func(r *replica) bool { return !r.last.noChecksums })
	took := pacedStep{
		what:  checksumStep,
		usual: u.usualTime(checksumStep),
		run: func(r *replica, ctx context.Context) error {
			*field(r) = r.readChecksums(ctx)
			if err := ctx.Err(); err != nil {
				return err
			}
			r.last.noChecksums = !hasHashed(r)
			return nil
		},
		wasDone: func(r *replica, _ context.Context) bool { return hasHashed(r) || !mayHash },
	}.on(ctx, all)
	if slices.ContainsFunc(withoutError(all), hasHashed) {
		u.History.noteTime(checksumStep, took)
	}
}

// checkArrival stops each replica whose checksums prove that it has not loaded the checkpoint. All replicas are still
// paused at this point.
func (u *Update) checkArrival(ctx context.Context, all []*replica) {
	if !u.usesChecksums() {
		return
	}
	u.readChecksumsAfter(ctx, all)
	each(all, func(r *replica) error {
		if r.sumsAfter == nil && r.last.lostUpdate {
			return r.refuseIf(ctx, errors.New("an earlier update has not arrived, and it gives no checksums that show this one; start it again"))
		}
		return nil
	})
	u.warnOfMissingChecksums(withoutError(all))
	if copiesOf(all...) == nil {
		return
	}
	u.digests = u.Checkpoint.Digests()
	each(all, func(r *replica) error { return r.refuseIf(ctx, r.checkAgainstFiles(ctx)) })
	copies := copiesOf(all...)
	each(all, func(r *replica) error { return r.refuseIf(ctx, r.checkAgainstPeers(copies)) })
	u.warnOfDifferences(copiesOf(all...))
}

// refuseIf takes a replica out of use if err is not nil. The replica must then prove with checksums that its next
// update has arrived.
func (r *replica) refuseIf(ctx context.Context, err error) error {
	if err != nil {
		r.last.lostUpdate = true
	}
	return r.withdrawIf(ctx, err)
}

// warnOfMissingChecksums warns about each server that gave checksums before the update, but none after it. The start of
// the training has warned about servers that never give any.
func (u *Update) warnOfMissingChecksums(all []*replica) {
	for _, r := range all {
		if r.sumsBefore != nil && r.sumsAfter == nil {
			u.warn(notice.WeightsUnchecked, r.conn.Name, fmt.Sprintf("server %s gave no checksums after the update to version %s, so nothing proves that it has arrived. "+
				"See its log. If your trainer sends the weights, wake and resume the server before the pause ends", r.conn.Name, u.Version))
		}
	}
}

// checkAgainstFiles returns an error if a tensor has changed between the old and the new checkpoint, but not in the
// server.
func (r *replica) checkAgainstFiles(ctx context.Context) error {
	u := r.update
	old := r.last.digests
	for _, c := range copiesOf(r) {
		if _, other := c.after.matches(u.digests); other == 0 {
			continue
		}
		if old == nil && r.served != nil {
			old = r.served.Digests()
		}
		changed, kept := c.changedInFiles(old)
		switch {
		case kept != nil:
			return notArrived(fmt.Sprintf("its tensor %s still has the values of an earlier checkpoint", slices.Min(kept)))
		case !c.unchanged(), changed == nil && len(old) > 0:
			// Nothing proves a lost update: either something has arrived, or the training step was too small to survive
			// the rounding.
		case changed != nil && r.last.digests != nil && r.keepsPlainWeights(ctx):
			// The server splits its tensors, so their checksums match no file. But two different checkpoints have given
			// it the same checksums.
			return notArrived(fmt.Sprintf("none of its checksums has changed, although the tensor %s has", slices.Min(changed)))
		case c.after.unlikeOtherLayers(u.digests) != "" && r.keepsPlainWeights(ctx):
			return notArrived(fmt.Sprintf("none of its checksums has changed, and its tensor %s differs from the checkpoint's", c.after.unlikeOtherLayers(u.digests)))
		case r.last.lostUpdate:
			return notArrived("its checksums are still those from before the update that it has lost")
		default:
			u.warn(notice.WeightsUnchanged, r.conn.Name, fmt.Sprintf("version %s has changed no checksum of server %s, and focus cannot confirm that it had these weights already. "+
				"If they are new, they have not arrived", u.Version, r.conn.Name))
		}
	}
	return nil
}

// changedInFiles returns the tensors of a server's copy that differ between an old checkpoint and the new one. kept
// lists the ones among them for which the server still has the old values.
func (c weightsCopy) changedInFiles(old map[string]checkpoint.Digest) (changed, kept []string) {
	for s, sum := range c.after {
		was, inOld := old[s.tensor]
		now, inNew := c.replica.update.digests[s.tensor]
		if !inOld || !inNew || !now.Differs(was) {
			continue
		}
		changed = append(changed, s.tensor)
		if was.Matches(sum) {
			kept = append(kept, s.tensor)
		}
	}
	return changed, kept
}

// keepsPlainWeights reports whether the server is known not to quantise its weights. Quantising could round a small
// training step away.
func (r *replica) keepsPlainWeights(ctx context.Context) bool {
	method, known := r.quantisation(ctx)
	return known && method == ""
}

func notArrived(proof string) error {
	return fmt.Errorf("it reported success, but the new weights have not arrived: %s; see its log, and make sure that it sees the same files under that path", proof)
}

// checkAgainstPeers returns an error if two copies of the weights were equal before the update, and differ after it.
// Either copy can be the wrong one: after a step that changes nothing, it is the one that has changed. So both fail,
// unless the checkpoint shows which is right.
func (r *replica) checkAgainstPeers(all []weightsCopy) error {
	for _, own := range copiesOf(r) {
		for _, peer := range all {
			if own.before == nil || !maps.Equal(own.before, peer.before) || maps.Equal(own.after, peer.after) {
				continue
			}
			ours, _ := own.after.matches(r.update.digests)
			theirs, _ := peer.after.matches(r.update.digests)
			if ours > theirs {
				continue
			}
			return fmt.Errorf("a rank of %s and one of %s had the same weights, and now differ: the update has changed %d and %d of their checksums; send the weights to every server and rank",
				own.replica.conn.Name, peer.replica.conn.Name, own.after.differences(own.before), peer.after.differences(peer.before))
		}
	}
	return nil
}

// warnOfDifferences warns if two copies of the weights have different checksums. Between the same ranks of two servers,
// that stops the job. The user can accept it, because other number types or kernels store the same weights with other
// bytes. Other ranks may hold other experts of the model, so their difference proves nothing.
func (u *Update) warnOfDifferences(copies []weightsCopy) {
	for i, a := range copies {
		for _, b := range copies[:i] {
			n := a.after.differences(b.after)
			if n == 0 || !a.after.sameShards(b.after) {
				continue
			}
			text := fmt.Sprintf("after the update, a rank of %s and one of %s differ in %d of %d checksums. "+
				"If they have the same flags and GPUs, one of them has wrong weights", b.replica.conn.Name, a.replica.conn.Name, n, len(a.after))
			if a.rank == b.rank {
				u.warn(notice.WeightsDiffer, "", text+". If they differ on purpose, write `warnings: {weights-differ: ignore}`")
			} else {
				u.warn(notice.WeightsUnchecked, "ranks", text)
			}
		}
	}
}

// checksumFinding returns the part of the report line that says what a replica's checksums have shown. It describes
// only the first copy of the weights.
func (r *replica) checksumFinding() (text string) {
	copies := copiesOf(r)
	if copies == nil && r.owner == "focus" {
		return ""
	}
	if copies == nil {
		return "; without checksums, the arrival of a small step is not proven"
	}
	c := copies[0]
	if c.before != nil {
		text = fmt.Sprintf("; %d of %d checksums changed", c.after.differences(c.before), len(c.after))
	}
	equal, other := c.after.matches(r.update.digests)
	return text + fmt.Sprintf("; %d of %d sampled tensors are proven equal to the checkpoint's", equal, equal+other)
}
