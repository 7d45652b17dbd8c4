package export

import (
	"cmp"
	"fmt"
	"slices"

	"focus/dataset"
)

// compare orders the turns of one rollout by time. A parent has a lower number than its children.
func (a turnID) compare(b turnID) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.turn, b.turn))
}

// notesOf returns the accepted notes of a rollout in their order, if they are wanted.
func (c *Chosen) notesOf(end *node) (notes []spoken, err error) {
	if !c.choice.Notes {
		return nil, nil
	}
	sequences, err := c.sequencesOf(end.mainRows())
	for _, s := range sequences {
		if s.Kind != dataset.KindFold || isOfSubAgent(s.Sample) {
			continue
		}
		for _, r := range s.replies {
			notes = append(notes, spoken{r, s.messages[r.position]})
		}
	}
	slices.SortFunc(notes, func(a, b spoken) int { return a.id().compare(b.id()) })
	return notes, err
}

// addNotesBefore writes the notes that were sampled before a turn to their own edges.
func (t *transcript) addNotesBefore(next turnID) {
	for len(t.notes) > 0 && t.notes[0].id().compare(next) < 0 {
		at := t.notes[0].last().Node
		t.edges[at] = fmt.Append(t.edges[at], "<notes>\n", plainText(t.notes[0].message), "\n</notes>", betweenMessages)
		t.notes = t.notes[1:]
	}
}
