package weights

import (
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"focus/internal/fault/notice"
	"focus/policy/internal/checkpoint"
)

const (
	// A server hashes all its weights for the checksums, which is slow. So focus stops asking for them when
	// enoughChanges updates have changed them, or after maxHashedUpdates. One change is too few: a server that caches a
	// folder takes only the first update.
	enoughChanges    = 2
	maxHashedUpdates = 8
	// maxUnchanged is how many updates in a row may change nothing without a warning. A trainer may send its first
	// weights, and then take a step with a learning rate of 0.
	maxUnchanged = 2
	// largeMove is a mean difference of logprobs, in nats, that a training step should not reach.
	largeMove = 0.5
)

// History is what one update of a policy's weights needs to know about the earlier ones. Its zero value is ready for
// use. Only [History.Metrics] may be called during an update.
type History struct {
	servers map[string]observation
	// hashed counts the updates with checksums, changes counts the updates that changed some checksum, and unchanged
	// counts the updates since the last change.
	hashed, changes, unchanged int
	metrics                    atomic.Pointer[map[string]float64]
	// took has the last duration of each step that reads all the weights, by its name.
	took map[string]time.Duration
	// glimpse is the [checkpoint.Checkpoint.Glimpse] of the weights that the servers probably have, or "".
	glimpse string
}

// observation is what a server showed after an update. Each field may be nil.
type observation struct {
	sums        []checksums
	predictions []prediction
	// digests has the hashes of the tensors in the checkpoint that the server had loaded.
	digests map[string]checkpoint.Digest
	// lostUpdate says that the server's checksums have shown that a later update did not arrive. The other fields are
	// from before that update.
	lostUpdate bool
	// timeouts counts the updates in a row after which the server did not answer the request for test logprobs in time.
	timeouts int
	// noChecksums says that the server gave none when it was last asked.
	noChecksums bool
	// refused has the predictions with which the server has failed the check of logprobs, until it passes one.
	refused []prediction
}

// Metrics returns the metrics of the last update of the weights.
func (h *History) Metrics() map[string]float64 {
	if m := h.metrics.Load(); m != nil {
		return maps.Clone(*m)
	}
	return nil
}

func (h *History) noteTime(step string, took time.Duration) {
	if h.took == nil {
		h.took = map[string]time.Duration{}
	}
	h.took[step] = took
}

func (h *History) wantsChecksums() bool {
	return h.changes < enoughChanges && h.hashed < maxHashedUpdates
}

// remember stores each server's checksums and logprobs for the next update. A server that has failed in another way
// than by its checksums may have any weights, so only the predictions that were refused are stored.
func (u *Update) remember(all []*replica) {
	earlier := u.History.servers
	u.History.servers = map[string]observation{}
	for name, o := range earlier {
		if o.lostUpdate || o.refused != nil { // a server that is left out of this update still has to prove its next one
			u.History.servers[name] = o
		}
	}
	for _, r := range all {
		o := observation{timeouts: r.last.timeouts, noChecksums: r.last.noChecksums}
		switch {
		case r.err == nil:
			o.sums = r.sumsAfter
			o.digests = u.digests
			if len(r.ranks) > 0 {
				o.predictions = r.ranks[0].after
			}
		case r.last.lostUpdate:
			o = r.last
			o.sums = r.sumsBefore
		default:
			o.refused = r.last.refused
		}
		u.History.servers[r.conn.Name] = o
	}
}

// record adds an update to the history, and warns if the update has changed the model too much or too little.
func (u *Update) record(all []*replica) {
	metrics := map[string]float64{}
	if move, known := largestMove(all); known {
		metrics["update/logprob_move"] = move
		if move > largeMove && !u.again { // a server that has restarted is many steps behind
			u.warn(notice.WeightsMoved, "", fmt.Sprintf("version %s has moved the logprobs of a fixed text by %.2g on average. "+
				"If it is only one training step away from the last one, the model is probably damaged", u.Version, move))
		}
	}
	if share, known := changedShare(all); known {
		metrics["update/changed_tensors"] = share
		u.countChange(share)
	}
	if u.usesChecksums() {
		u.History.hashed++
	}
	u.History.metrics.Store(&metrics)
	u.remember(all)
}

func (u *Update) countChange(share float64) {
	h := u.History
	if share > 0 {
		h.changes++
		h.unchanged = 0
		return
	}
	h.unchanged++
	if h.unchanged > maxUnchanged {
		u.warn(notice.WeightsUnchanged, "", fmt.Sprintf("%d updates in a row have changed no checksum of the servers. "+
			"Unless they train only an adapter or experts, or had no gradient, the trainer's weights do not arrive", h.unchanged))
	}
}

func largestMove(all []*replica) (move float64, known bool) {
	for _, r := range withoutError(all) {
		for _, k := range r.ranks {
			before := k.before
			if before == nil {
				before = r.last.predictions
			}
			if before != nil && k.after != nil {
				move = max(move, meanDifference(before, k.after))
				known = true
			}
		}
	}
	return move, known
}

// changedShare returns the part of all checksums that the update has changed.
func changedShare(all []*replica) (share float64, known bool) {
	changed, total := 0, 0
	for _, c := range copiesOf(all...) {
		changed += c.before.differences(c.after)
		total += len(c.before)
	}
	return float64(changed) / float64(max(1, total)), total > 0
}
