package view

import (
	"math"
	"strings"

	"focus/dataset"
	"focus/internal/text/figures"
)

// valueSource says what has measured a value.
type valueSource int

const (
	fromReward valueSource = iota
	fromBranches
	fromModel
)

// nodeValue is the reward that a rollout can expect at a node.
type nodeValue struct {
	Value  float64
	source valueSource
	// branches counts the children in a mean, and probes those of them that lead only to probes.
	branches, probes int
}

// Name is the word before the number.
func (v nodeValue) Name() string {
	return [...]string{fromReward: "reward", fromBranches: "value", fromModel: "estimate"}[v.source]
}

// Source says where the number comes from.
func (v nodeValue) Source() string {
	switch {
	case v.source == fromReward:
		return "reward of the rollout"
	case v.source == fromModel:
		return "estimate of the value model"
	case v.probes == v.branches:
		return "mean of " + plural(v.probes, "probe")
	case v.probes > 0:
		return "mean of " + plural(v.branches-v.probes, "continuation") + " and " + plural(v.probes, "probe")
	}
	return "mean of " + plural(v.branches, "continuation")
}

// treeValues has the values that a tree has measured.
type treeValues struct {
	at map[int32]*nodeValue
	// rewards and estimates are the ranges that scale the colours.
	rewards, estimates float64
}

// valuesOf computes the values from the rewards. The column `value` would not do: it follows the discount of the
// estimator, and gives each node of a lone rollout the reward of its end.
func valuesOf(nodes []*dataset.NodeView) treeValues {
	plain := make([]figures.Node, len(nodes))
	for i, n := range nodes {
		plain[i] = figures.Node{ID: n.Node, Parent: n.Parent, Reward: n.Reward, Probe: n.Probe, Apart: n.Apart, Hinted: n.Hinted}
		if n.Lot != nil {
			plain[i].Lot = figures.Lot{Chance: n.Lot.Chance, Earned: n.Lot.Earned}
		}
	}
	measured := figures.Values(plain)
	at := map[int32]*nodeValue{}
	var rewards, estimates []float64
	for _, n := range nodes {
		switch v := measured[n.Node]; {
		case n.Reward != nil:
			at[n.Node] = &nodeValue{Value: *n.Reward, source: fromReward}
			rewards = append(rewards, *n.Reward)
		case v.Mean != nil && v.Forks:
			// A single child only repeats a later value, which would move the change to an earlier step.
			at[n.Node] = &nodeValue{Value: *v.Mean, source: fromBranches, branches: v.Branches, probes: v.Probes}
		case v.Mean == nil && n.Value != nil:
			// Without a reward below the node, the column has the estimate of the value model.
			at[n.Node] = &nodeValue{Value: *n.Value, source: fromModel}
			estimates = append(estimates, *n.Value)
		}
	}
	return treeValues{at, rangeOf(rewards), rangeOf(estimates)}
}

// rangeOf returns the width of the range that has the numbers and 0. It is never 0.
func rangeOf(numbers []float64) float64 {
	low, high := 0.0, 0.0
	for _, x := range numbers {
		low, high = min(low, x), max(high, x)
	}
	return max(1e-9, high-low)
}

// valueChange is the difference between two measured values.
type valueChange struct {
	From, By float64
	Class    int
}

// change returns nil unless both nodes have a value on the same scale. A value model has a scale of its own.
func (t treeValues) change(from, to int32) *valueChange {
	a, b := t.at[from], t.at[to]
	if a == nil || b == nil || (a.source == fromModel) != (b.source == fromModel) {
		return nil
	}
	scale := t.rewards
	if a.source == fromModel {
		scale = t.estimates
	}
	by := b.Value - a.Value
	if math.Abs(by) < 1e-9*scale {
		by = 0 // the mean of equal rewards can differ from them by rounding
	}
	// Each whole tenth of the range is one shade, so the noise of 100 probes leaves most steps without a colour.
	return &valueChange{From: a.Value, By: by, Class: max(0, min(steps-1, level(0)+int(10*by/scale)))}
}

// String writes the change with its sign.
func (c valueChange) String() string {
	text := fixed(2, math.Abs(c.By))
	switch {
	case strings.Trim(text, "0.") == "":
		return text
	case c.By < 0:
		return "−" + text
	}
	return "+" + text
}
