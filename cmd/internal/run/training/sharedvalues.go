package training

import (
	"cmp"
	"slices"

	"focus/cmd/internal/run/shared"
	"focus/dataset"
)

// sharedValues has the numbers that the searches of a training share. They change only between batches, so all groups
// of a batch see the same ones.
type sharedValues struct {
	// visible is what the groups of a new batch see, until [sharedValues.publish] applies the delivered batches.
	visible   shared.Values
	delivered []*batchAdditions
	// dropped has the groups that have taught nothing since the last batch. They count with the next one. Without them,
	// a search would learn only from groups whose rewards differ.
	dropped []groupAdditions
	// admitted counts the groups that have begun.
	admitted int
}

// sharedVisit is the part of a group in those numbers. It refers to the schedule that has admitted the group, so a group
// that ends after a rollback cannot change the restored ones.
type sharedVisit struct {
	of   *sharedValues
	seen shared.Values
	// number orders the groups of one source.
	number int
}

// groupAdditions has the additions of one group.
type groupAdditions struct {
	source, number int
	additions      []dataset.SharedAddition
}

// batchAdditions has the additions of a batch, and of the groups that were dropped for it.
type batchAdditions struct {
	// source is set if the batch has the trainer's own rows for one source of a mixture.
	source          string
	groups, dropped []groupAdditions
}

// visit returns the part of the next group.
func (v *sharedValues) visit() sharedVisit {
	v.admitted++
	return sharedVisit{of: v, seen: v.visible, number: v.admitted}
}

// beginBatch is called when the trainer asks for a batch. source is as in [batchAdditions].
func (v *sharedValues) beginBatch(source string) {
	// A trainer sends the rows of its sources at the same time, and one call can end before another arrives. So such calls
	// are one batch, until a source comes again or the weights change.
	isNext := func(b *batchAdditions) bool { return source == "" || b.source == "" || b.source == source }
	if slices.ContainsFunc(v.delivered, isNext) {
		v.publish()
	}
}

// publish lets new groups see the additions of the delivered batches.
func (v *sharedValues) publish() {
	v.visible = v.afterDelivered()
	v.delivered = nil
}

func (v *sharedValues) afterDelivered() shared.Values {
	bySource := func(a, b *batchAdditions) int { return cmp.Compare(a.source, b.source) }
	values := v.visible
	for _, b := range slices.SortedStableFunc(slices.Values(v.delivered), bySource) {
		values = values.With(inOrder(slices.Concat(b.groups, b.dropped)))
	}
	return values
}

// saved returns the numbers for a [State]. It has the dropped groups too, because they are not played again after it.
func (v *sharedValues) saved() shared.Values { return v.afterDelivered().With(inOrder(v.dropped)) }

// inOrder returns the additions of some groups, source by source. Only within a source do groups begin in a fixed
// order: which source first needs a group in place of a dropped one depends on timing.
func inOrder(groups []groupAdditions) (all []dataset.SharedAddition) {
	byPlace := func(a, b groupAdditions) int {
		return cmp.Or(cmp.Compare(a.source, b.source), cmp.Compare(a.number, b.number))
	}
	for _, g := range slices.SortedFunc(slices.Values(groups), byPlace) {
		all = append(all, g.additions...)
	}
	return all
}

// additionsOf returns the additions of those finished groups that have any.
func additionsOf(groups ...*group) (all []groupAdditions) {
	for _, g := range groups {
		if additions := g.result.outcome.Additions; len(additions) > 0 {
			all = append(all, groupAdditions{g.Source, g.shared.number, additions})
		}
	}
	return all
}

// drop takes the additions of a group that is in no batch, and is not played again.
func (v *sharedValues) drop(g *group) { v.dropped = append(v.dropped, additionsOf(g)...) }

// deliver takes the additions of a batch. The result takes them back if the batch was lost. That has no effect once a
// later batch has seen them.
func (v *sharedValues) deliver(groups []*group) (takeBack func()) {
	b := &batchAdditions{groups: additionsOf(groups...)}
	if first := groups[0]; first.call != nil {
		b.source = first.task.Source
	} else {
		b.dropped = v.dropped
		v.dropped = nil
	}
	v.delivered = append(v.delivered, b)
	return func() {
		if i := slices.Index(v.delivered, b); i >= 0 {
			v.delivered = slices.Delete(v.delivered, i, i+1)
			v.dropped = append(v.dropped, b.dropped...)
		}
	}
}
