package training

import (
	"cmp"
	"slices"

	"focus/dataset"
	"focus/internal/batch/shared"
)

// sharedValues has the numbers that the searches of a training share. They change only between batches, so all groups
// of a batch see the same ones.
type sharedValues struct {
	// visible is what all new groups see. [sharedValues.publish] applies the delivered batches to it.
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

// visit returns the part of the next group, which sees the given numbers.
func (v *sharedValues) visit(seen shared.Values) sharedVisit {
	v.admitted++
	return sharedVisit{of: v, seen: seen, number: v.admitted}
}

// beginBatch returns what the groups of a batch see, when the trainer asks for it. source is as in [batchAdditions].
func (v *sharedValues) beginBatch(source string) shared.Values {
	if source == "" {
		v.publish()
	}
	// A trainer sends the rows of its sources at the same time, and one call can end before another arrives. So a call
	// sees those for other sources only after the weights have changed.
	isOfOther := func(b *batchAdditions) bool { return b.source != "" && b.source != source }
	return v.after(slices.DeleteFunc(slices.Clone(v.delivered), isOfOther))
}

// publish lets new groups see the additions of the delivered batches.
func (v *sharedValues) publish() {
	v.visible = v.after(v.delivered)
	v.delivered = nil
}

// after returns the visible numbers with the additions of some delivered batches.
func (v *sharedValues) after(batches []*batchAdditions) shared.Values {
	bySource := func(a, b *batchAdditions) int { return cmp.Compare(a.source, b.source) }
	values := v.visible
	for _, b := range slices.SortedStableFunc(slices.Values(batches), bySource) {
		values = values.With(inOrder(slices.Concat(b.groups, b.dropped)))
	}
	return values
}

// saved returns the numbers for a [State]. It has the dropped groups too, because they are not played again after it.
func (v *sharedValues) saved() shared.Values { return v.after(v.delivered).With(inOrder(v.dropped)) }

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

// deliver takes the additions of a batch. The result takes them back if the batch was lost. That has no effect once
// they are published.
func (v *sharedValues) deliver(groups []*group) (takeBack func()) {
	b := &batchAdditions{groups: additionsOf(groups...)}
	if first := groups[0]; first.call != nil {
		b.source = first.task.Source
	} else {
		b.dropped = v.dropped
		v.dropped = nil
	}
	if len(b.groups)+len(b.dropped) > 0 {
		v.delivered = append(v.delivered, b)
	}
	return func() {
		if i := slices.Index(v.delivered, b); i >= 0 {
			v.delivered = slices.Delete(v.delivered, i, i+1)
			v.dropped = append(v.dropped, b.dropped...)
		}
	}
}
