package gradients

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

// plannedFork is the method of the gallery, with the given args.
func plannedFork(t testing.TB, args string) setting {
	s := searching(8, "{kind: python, path: method.py, name: search, args: {"+args+"}}")
	s.python = readPage(t, "examples/methods/planned_fork.py")
	return s
}

// oneShape plays the forks of plannedFork at a size whose trees can all be played.
func oneShape(t *testing.T, at, trunks, width int) setting {
	const source = "\n\nasync def one_shape(t, shared):\n    await fork(t, shared, %d, %d, %d)\n"
	return inPython(8, "one_shape", plannedFork(t, "").python+fmt.Sprintf(source, at, trunks, width))
}

// The method chooses a shape before it samples, so it is unbiased if each shape is.
func TestEachShapeOfThePlannedForkIsUnbiased(t *testing.T) {
	for _, tr := range slices.Concat(
		oneShape(t, 2, 2, 2).on(earlyEnd(), folds(), stepLimit(), inSegments(earlyEnd())),
		oneShape(t, 1, 2, 3).on(lottery(0.199)),
		oneShape(t, 4, 2, 2).on(uselessDetour(), folds()),
	) {
		t.Run(tr.game.name, func(t *testing.T) {
			t.Parallel()
			got := tr.measure(t)
			assert.Equal(t, unbiased, got.verdict(), got.String())
			assert.False(t, got.warns(notice.GradientBiased), got.warnings)
		})
	}
}

// In lateGamble, a few rollouts end at once. The others fold, and then make the choice that decides most.
func lateGamble() game {
	notes := choose("notes", 0.5, wait(1, gamble(0.5)), wait(1, gamble(0.45)))
	return game{name: "late gamble", start: choose("start", 0.95, wait(1, notes), end(0.4)), keys: summarize("")}
}

func TestThePlannedForkIsUnbiasedWhileItLearns(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	g := lateGamble()
	updates, warnings := plannedFork(t, "turns: 3, least_gain: 1").sample(t, g, 150, 1)
	got := average(g, updates)
	got.warnings = warnings
	assert.Equal(t, unbiased, got.verdict(), got.String())
	assert.False(t, got.warns(notice.GradientBiased), warnings)
	// The largest trial has 8 trunks of 1 turn, with 2 branches of 4. Only a tree with 6 branches has more turns.
	isPlanned := func(u update) bool { return u.turns > 8*(1+2*4) }
	assert.False(t, slices.ContainsFunc(updates[:30], isPlanned), "it has forked without knowledge")
	assert.True(t, slices.ContainsFunc(updates, isPlanned), "it has never planned a fork")
}

func TestThePlannedForkGainsWhereTheLastTurnsDecide(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	lastTwo := family{make: risks{6: 1, 7: 1}.playedOut}
	tasks := rival{setting: plannedFork(t, "")}.compare(t, lastTwo.pool(400, 0), 0)
	requireUnbiased(t, tasks)
	ratio, _ := gain(tasks[250:], generated)
	assert.Greater(t, ratio, 1.4)
}
