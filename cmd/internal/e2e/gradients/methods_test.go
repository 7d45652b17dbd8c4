package gradients

import (
	"fmt"
	"slices"
	"testing"

	"focus/internal/fault/notice"
)

// method is a row of the manual's table.
type method struct {
	// name is the first cell of the row.
	name string
	// trials must all show the reversed sign, if the row says that there is one.
	trials []trial
	// silent marks a method that can reverse a sign without the warning gradient-biased.
	silent bool
	// instead is the warning that such a method gives, if any.
	instead notice.Code
}

// trial is one job.
type trial struct {
	setting
	game game
	// samples is the number of trees of a job that cannot play them all. 0 plays all.
	samples int
	hasLots bool
}

func (s setting) on(games ...game) []trial {
	var trials []trial
	for _, g := range games {
		trials = append(trials, trial{setting: s, game: g})
	}
	return trials
}

func (s setting) sampled(trees int, g game) []trial {
	return []trial{{setting: s, game: g, samples: trees}}
}

func (s setting) with(keys string) setting {
	s.keys += "\n" + keys
	return s
}

// searching returns the setting of a search whose root must have the given weight.
func searching(weight float64, section string) setting {
	return setting{keys: "search: " + section, weight: weight}
}

func group(size int) setting {
	return searching(float64(size), fmt.Sprintf("{kind: group, size: %d}", size))
}

func pairs(roots, steps int) setting {
	return searching(float64(2*roots), fmt.Sprintf("{kind: pairs, roots: %d, steps: %d}", roots, steps))
}

// twoLevels forks two rollouts after their second turn. The tree is uneven if one has ended by then.
func twoLevels() setting { return searching(4, "{kind: spo-tree, widths: [2, 2], segment: 2}") }

const (
	rloo = "credit: rloo"
	grpo = "credit: grpo"
)

func methods(t *testing.T) []method {
	return slices.Concat(builtInSearches(), programs(), options(), mishaps(t), pythonSearches(t))
}

func builtInSearches() []method {
	rewind := searching(2, "{kind: rewind, size: 2, branches: 2}")
	allGames := append(commonGames(), goodDetour(), badDetour(), longDetour(), shortcut(), withTools(rareMove()))
	return []method{
		{name: "`group`", trials: group(3).on(commonGames()...)},
		{name: "`group` with `grpo`, two reward values", trials: group(3).with(grpo).on(winOrLose()...)},
		{name: "`group` with `grpo`, more reward values", trials: group(4).with(grpo).on(lottery(0.17)), silent: true},
		{name: "`pairs`", trials: slices.Concat(
			pairs(2, 2).on(allGames...),
			pairs(2, 1).on(earlyEnd(), folds()),
			pairs(2, 4).on(uselessDetour(), folds()),
			pairs(3, 2).on(earlyEnd()),
			pairs(5, 4).sampled(200, allRight(8)),
		)},
		{name: "`spo-tree`", trials: slices.Concat(
			twoLevels().on(commonGames()...),
			searching(12, "{kind: spo-tree, widths: [2, 3, 2]}").on(shortcut()),
		)},
		{name: "`vineppo`", trials: slices.Concat(
			searching(2, "{kind: vineppo, chains: 2, probes: 1, steps: 1}").on(commonGames()...),
			searching(2, "{kind: vineppo, chains: 2, probes: 1}").on(earlyEnd()),
		)},
		{name: "`rewind`", trials: rewind.on(append(winOrLose(), lottery(0.17))...)},
		{name: "`tree-grpo`", trials: slices.Concat(
			searching(6, "tree-grpo").sampled(400, lottery(0.17)),
			// td divides by no deviation, so here the places of the forks alone reverse the sign.
			searching(6, "tree-grpo").with("credit: td").sampled(1500, longDetour()),
		)},
		{name: "`treerl`", trials: searching(4, "{kind: treerl, chains: 2, places: 1, branches: 1}").on(rareMove())},
		// With this weight, the probability of a branch is 0 or 1, so the search has no chance of its own.
		{name: "`arpo`", trials: searching(4, "{kind: arpo, roots: 2, size: 4, weight: 10000}").on(withTools(rareMove()))},
		{name: "`treepo`", trials: searching(16, "{kind: treepo, first_max: 2}").sampled(600, inSegments(shortcut()))},
		{name: "`beam`", trials: searching(4, "{kind: beam, keep: 2, children: 2, depth: 2}").on(rareMove())},
		{name: "`best-first`", trials: searching(3, "{kind: best-first, size: 3, width: 2}").on(badDetour())},
		{name: "`puct`", trials: searching(4, "{kind: puct, simulations: 4, widen: 1}").on(badDetour())},
		{name: "`value-refinement`", trials: searching(4, "{kind: value-refinement, roots: 2, leaves: 4}").on(badDetour())},
	}
}

// options adds one key or mishap to a method that is unbiased without it.
func options() []method {
	pilot := searching(3, "{kind: group, size: 3, pilot: 2}").with(rloo)
	untilSpread := searching(2, "{kind: group, size: 2, until_spread: 4}").with(rloo)
	hot := searching(2, "{kind: group, size: 2, proposal: [{name: hot, temperature: 1.3}]}").with(rloo)
	cutTree := searching(3, "{kind: spo-tree, widths: [3, 1, 1, 1, 1, 1], budget: {turns: 9}}")
	cutGroup := searching(4, "{kind: group, size: 4, budget: {turns: 14}}").with(rloo).with("agent: {max_steps: 6}")
	return []method{
		{name: "`overlong: mask`", trials: group(3).with("credit: {kind: rloo, overlong: mask}").on(stepLimit())},
		{name: "failures that the model can cause", trials: group(3).with(rloo).on(crash()), silent: true, instead: notice.NoReward},
		{name: "a `budget` that leaves rollouts unfinished", trials: cutTree.on(goodDetour())},
		{name: "a `budget` that makes a group smaller", trials: cutGroup.on(goodDetour())},
		{name: "`proposal`", trials: hot.on(lottery(0.21))},
		{name: "trained notes with their own `sampling`", trials: group(2).with(rloo).on(coldNotes("0"), coldNotes("0.5"))},
		{name: "`value: leaf-mean` on an uneven tree", trials: twoLevels().with("credit: {kind: td, value: leaf-mean}").on(earlyEnd())},
		{name: "`rloo` on an uneven tree", trials: twoLevels().with(rloo).on(earlyEnd())},
		{name: "`pilot` or `until_spread`, two reward values", trials: slices.Concat(pilot.on(winOrLose()...), untilSpread.on(winOrLose()...))},
		{name: "`pilot` or `until_spread`, more reward values", trials: slices.Concat(pilot.on(lottery(0.201)), untilSpread.on(lottery(0.199)))},
	}
}
