package training

import (
	"cmp"
	"fmt"
	"time"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// result is a finished group.
type result struct {
	// number is the place of the group among those that this process has written, from 1.
	number int

	source string
	// tree is empty if the group has no row.
	tree  rollout.TreeID
	rows  groupBatch
	held  heldPictures
	count tally.Tally
	// scored is when the group was complete, or when it came from another machine.
	scored time.Time
	// handOver is the seconds from then to its delivery. Only a group that was read from its figures has it.
	handOver float64
	// lengths has the sampled tokens of each rollout, also those that it shares.
	lengths []int
	// truncated counts the rollouts that a limit has ended or cut.
	truncated int
	// zeroSpread says that all scored rollouts have the same return.
	zeroSpread bool
	outcome    job.Outcome
	// dropReason says why no row can be trained. It is empty if one can.
	dropReason string
	// failedInTrainer says that a trainer has reported the group with a step, although it could not train it.
	failedInTrainer bool
	// openLength is the length so far of a rollout whose last row has not come.
	openLength int
}

func resultOf(g engine.Group, outcome job.Outcome) (r *result, err error) {
	r = &result{source: g.Task.Source, count: adviser.ReportOf(g.Report).Count, outcome: outcome, dropReason: "no reward"}
	r.scored = cmp.Or(g.Scored, time.Now())
	trainable := false
	for _, s := range g.Rows.Samples {
		if !r.measure(s) {
			continue
		}
		r.dropReason = cmp.Or(s.Info.Invalid, r.dropReason)
		// One row with advantages is enough for a place in a batch, even if the other rollouts have failed.
		trainable = trainable || s.Valid && s.Advantages != nil
	}
	if trainable {
		r.dropReason = ""
	}
	r.rows, err = encodeGroup(g.Rows.Samples)
	return r, err
}

// measure counts the next row of the group. It reports false for a row that is never trained.
func (r *result) measure(s *dataset.Sample) bool {
	r.tree = s.TreeID
	if s.Kind == dataset.KindProbe || rollout.UnusedReason(s.Info.Invalid) == rollout.UnusedUntrained {
		return false
	}
	for _, m := range s.SampledMask {
		r.openLength += int(m)
	}
	if s.IsLastRow {
		r.lengths = append(r.lengths, r.openLength)
		r.openLength = 0
	}
	if s.IsLastRow && s.Truncated {
		r.truncated++
	}
	r.zeroSpread = r.zeroSpread || s.Info.ZeroSpread
	return true
}

// dropCounts counts groups that were played and not delivered.
type dropCounts struct {
	stale, zeroSpread, failed, outage int
	// lengths are the lengths of the rollouts in stale groups, and count has the statistics of the groups that teach
	// nothing.
	lengths []int
	count   tally.Tally
	// inARow counts the groups that teach nothing since the last one that does.
	inARow int
	// sources has the counts of dropped groups for each source of a mixture. It does not count outages.
	sources map[string]*dropCounts
	// reasons says why each tree was dropped.
	reasons map[rollout.TreeID]string
}

// note keeps why a tree was dropped, for the files of the run.
func (d *dropCounts) note(tree rollout.TreeID, reason string) {
	if tree == "" {
		return
	}
	if d.reasons == nil {
		d.reasons = map[rollout.TreeID]string{}
	}
	d.reasons[tree] = reason
}

// countsFor returns the counts to which a group of a source is added: the total d, and in a mixture also the counts of
// that source.
func (d *dropCounts) countsFor(source string) []*dropCounts {
	if source == "" {
		return []*dropCounts{d}
	}
	if d.sources == nil {
		d.sources = map[string]*dropCounts{}
	}
	d.sources[source] = cmp.Or(d.sources[source], &dropCounts{})
	return []*dropCounts{d, d.sources[source]}
}

func (d *dropCounts) addStale(r *result) {
	d.note(r.tree, "stale")
	for _, d := range d.countsFor(r.source) {
		d.stale++
		d.lengths = append(d.lengths, r.lengths...)
	}
}

// addFailed counts a failed group, and nothing about its rollouts.
func (d *dropCounts) addFailed(source string) {
	for _, d := range d.countsFor(source) {
		d.failed++
	}
}

// addExpired counts a group that has ended after an update had replaced it. The engine holds a failed group back for a
// while, so such a group can be late although its rollouts were short.
func (d *dropCounts) addExpired(r *result) {
	if r.dropReason == "" || r.zeroSpread {
		d.addStale(r)
		return
	}
	d.note(r.tree, r.dropReason)
	d.addFailed(r.source)
}

// addFiltered counts a group that a trainer has dropped for its equal rewards.
func (d *dropCounts) addFiltered(r *result) {
	d.note(r.tree, dataset.InvalidZeroSpread)
	for _, d := range d.countsFor(r.source) {
		d.count.Add(&r.count)
		d.zeroSpread++
	}
}

// addUntrainable counts a group that teaches nothing. It returns an error after so many that a batch of this
// size is not going to be filled.
func (d *dropCounts) addUntrainable(r *result, size int) error {
	d.note(r.tree, r.dropReason)
	for _, d := range d.countsFor(r.source) {
		d.count.Add(&r.count)
		if r.zeroSpread {
			d.zeroSpread++
		} else {
			d.failed++
		}
	}
	limit := max(256, 8*size)
	d.inARow++
	if d.inARow%limit != 0 {
		return nil
	}
	last := r.dropReason
	if r.source != "" {
		last += ", of the source " + r.source
	}
	return fmt.Errorf("the batch cannot be filled: %d groups in a row have no sequence to train on (the last: %s). Look at them with focus view; if their rewards are all the same, use other tasks or switch off credit.drop_zero_spread", d.inARow, last)
}
