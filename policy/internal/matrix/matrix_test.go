package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func cellOf(t *testing.T, words string) cell {
	cells, err := parseCells([]string{words}, storedSeed)
	require.NoError(t, err)
	return cells[0]
}

func TestAPlayRepeatsExactly(t *testing.T) {
	slowtest.Mark(t)
	for _, words := range []string{"job=tree tasks=6 cache=0.3 told=0", "job=async batch=1 cache=0.2"} {
		c := cellOf(t, words)
		assert.Equal(t, play(c, 1, newFocus), play(c, 1, newFocus), words)
		assert.NotEqual(t, play(c, 1, newFocus), play(c, 2, newFocus), words)
	}
}

// One rollout at a time takes the sum of its steps and its round trips.
func TestTheTimeOfTheLoopIsThatOfItsSteps(t *testing.T) {
	c := cellOf(t, "job=reasoning gpus=1 tasks=1")
	want := 0.0
	for i, turns := range c.draw(shapes()["reasoning"], 1, 0, 0) {
		computed := 389
		if i > 0 {
			computed = 389 % blockSize
		}
		n := float64(turns[0].reply)
		want += float64(computed)*35e-6 + n*(6e-3+35e-6+55e-9*(390+(n-1)/2)) + roundTrip.Seconds()
	}
	assert.InDelta(t, want, play(c, 1, withLimit(1)).seconds, 1e-3)
}

func TestTheStoredLoopIsTodays(t *testing.T) {
	slowtest.Mark(t)
	for _, words := range matrix() {
		_, found := cellOf(t, words).stored()
		assert.True(t, found, "%s is not in loop.tsv", words)
	}
	for _, job := range []string{"folds", "reasoning", "tree"} {
		c := cellOf(t, "gpus=1 job="+job)
		loop, _ := c.stored()
		assert.InDelta(t, loop.best, c.loopRatio(loop.limit), 1e-4, job)
	}
}

func TestASlowCellFails(t *testing.T) {
	slowtest.Mark(t)
	// The stored loop has the default cache, and focus is told a fiftieth of it.
	err := compare(io.Discard, []cell{cellOf(t, "job=folds gpus=1 told=0.02 hits=none")})
	assert.ErrorContains(t, err, "job=folds gpus=1 told=0.02 hits=none: focus takes")
}

func TestCuttingLoopsPays(t *testing.T) {
	slowtest.Mark(t)
	whole := mean(cellOf(t, "job=reasoning loops=0.02"), newFocus)
	cut := mean(cellOf(t, "job=reasoning loops=0.02 repeated=3000"), newFocus)
	assert.InDelta(t, 1.36, whole.seconds/cut.seconds, 0.06)
}

func TestFocusSamplesALoopToTheEndOfItsPart(t *testing.T) {
	took := func(words string) float64 {
		return play(cellOf(t, "job=reasoning tasks=1 loops=1 "+words), 1, newFocus).seconds
	}
	assert.Equal(t, took("repeated=3000"), took("repeated=3001"))
	assert.Less(t, took("repeated=3000 offload=2"), took("offload=2")/1.5)
}

func TestAFlagForOffloadHidesTheToldSize(t *testing.T) {
	with := func(words string) result {
		return play(cellOf(t, "job=reasoning tasks=1 offload=2 "+words), 1, newFocus)
	}
	assert.Equal(t, with("told=0"), with(""))
	assert.NotEqual(t, with("connector=true"), with(""))
}

func TestBadWordsAreNamed(t *testing.T) {
	for _, words := range []string{"jobs=real", "job=none", "gpus=two", "gpus=0", "gpus=3 scatter=2", "hits=all", "tools=none", "told=-1"} {
		_, err := parseCell(words)
		key, _, _ := strings.Cut(words, "=")
		assert.ErrorContains(t, err, key)
	}
}
