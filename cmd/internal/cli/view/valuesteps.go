package view

import (
	"fmt"
	"math"
	"slices"
)

const colourValue = "value"

// valueTable shows how the turns of a rollout have changed the value.
type valueTable struct {
	// Start is the value before the first turn, or nil.
	Start     *nodeValue
	Stretches []*stretch
	// Largest is nil if the value has never changed.
	Largest *stretch
}

// Within returns the stretches that have a turn of a part.
func (t valueTable) Within(part pagePart) []*stretch {
	return slices.DeleteFunc(slices.Clone(t.Stretches), func(s *stretch) bool { return s.Last < part.From || s.First > part.To })
}

// stretch has the turns from one measured value to the next.
type stretch struct {
	// First and Last are numbers of steps.
	First, Last int
	Text        excerpts
	// Value is that after the last turn. It and Change are nil if nothing has measured them.
	Value  *nodeValue
	Change *valueChange
	steps  []*step
}

// Turns names the turns of the stretch.
func (s stretch) Turns() string {
	if s.First == s.Last {
		return fmt.Sprint("turn ", s.First)
	}
	return fmt.Sprintf("turns %d to %d together", s.First, s.Last)
}

// Class colours a single turn. Several turns get only a bar, because nobody knows which of them made the change.
func (s stretch) Class() string {
	switch {
	case s.Change == nil:
		return ""
	case s.First == s.Last:
		return classes[s.Change.Class]
	}
	return fmt.Sprint("k", s.Change.Class)
}

// measuresSteps reports whether a node between the ends of a branch has a value. In a plain group, none has.
func (t treeValues) measuresSteps(branch []int32) bool {
	return len(branch) > 2 && slices.ContainsFunc(branch[1:len(branch)-1], func(n int32) bool { return t.at[n] != nil })
}

// stretches divides the steps of a branch at the nodes that have a value.
func (t treeValues) stretches(branch []int32, all []step) (out []*stretch) {
	stepsOf := map[int32][]*step{}
	for i := range all {
		stepsOf[all[i].Info.Node] = append(stepsOf[all[i].Info.Node], &all[i])
	}
	from := branch[0]
	var own []*step
	for i, node := range branch {
		own = append(own, stepsOf[node]...)
		if t.at[node] == nil && i+1 < len(branch) {
			continue
		}
		if len(own) > 0 {
			out = append(out, &stretch{First: own[0].Number, Last: own[len(own)-1].Number, Value: t.at[node], Change: t.change(from, node), steps: own})
		}
		from, own = node, nil
	}
	return out
}

// colourByValue gives each step of the rollout its stretch, and returns the table of them.
func (c *column) colourByValue(values treeValues, texts edgeTexts) *valueTable {
	table := &valueTable{Start: values.at[c.Row.Branch[0]], Stretches: values.stretches(c.Row.Branch, c.Steps)}
	most := 0.0
	for _, s := range table.Stretches {
		var nodes []int32
		for _, st := range s.steps {
			st.Stretch = s
			nodes = append(nodes, st.Info.Node)
		}
		s.Text = texts.start(slices.Compact(nodes))
		if s.Change != nil && math.Abs(s.Change.By) > most {
			table.Largest, most = s, math.Abs(s.Change.By)
		}
	}
	return table
}
