package gradients

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/rollout"
)

const (
	// rounding allows for the float32 numbers of the rows.
	rounding = 1e-6
	// sigmas is the number of standard errors beyond which a sampled difference counts.
	sigmas = 5
	// maxTrees ends an enumeration that is too large for a test.
	maxTrees = 5000
)

// measurement is the expected gradient of a tree, beside the true one.
type measurement struct {
	truth, rows gradient
	// standardError is that of rows. It is empty if all trees were played.
	standardError gradient
	trees         int
	warnings      []notice.Warning
}

// enumerate plays every possible tree, and weighs each by its probability.
func (s setting) enumerate(t testing.TB, g game) measurement {
	m := measurement{truth: g.truth(), rows: gradient{}}
	// One job is enough, unless a tree leaves scripts after the job was told to stop.
	for waiting := []script{{}}; len(waiting) > 0; {
		stopped, stop := context.WithCancel(t.Context())
		dice := &exhaustive{waiting: waiting, trees: map[rollout.TaskID]*scriptedTree{}, stop: stop}
		updates, warnings := s.play(t, g, tasks{count: 2 * maxTrees, dice: dice, stop: stopped.Done()})
		m.warnings = append(m.warnings, warnings...)
		for task, tree := range dice.trees {
			if tree == nil {
				continue
			}
			p, err := tree.probability()
			require.NoError(t, err, g.name)
			for choice := range m.truth {
				m.rows[choice] += p * updates[task].gradient[choice]
			}
			m.trees++
		}
		require.Less(t, m.trees, maxTrees, "%s has too many trees: make the search smaller", g.name)
		waiting = dice.waiting
	}
	return m
}

// sample plays independent trees, and returns their updates in the order of the tasks.
func (s setting) sample(t testing.TB, g game, trees, seed int) ([]update, []notice.Warning) {
	byTask, warnings := s.play(t, g, tasks{count: trees, seed: seed, dice: seeded{}})
	updates := make([]update, trees)
	for i := range updates {
		updates[i] = byTask[rollout.TaskID(strconv.Itoa(i))]
	}
	return updates, warnings
}

// average returns the measurement of sampled trees.
func average(g game, updates []update) measurement {
	m := measurement{truth: g.truth(), rows: gradient{}, standardError: gradient{}, trees: len(updates)}
	for choice := range m.truth {
		m.rows[choice], m.standardError[choice] = meanOf(updates, func(u update) float64 { return u.gradient[choice] })
	}
	return m
}

func meanOf[T any](updates []T, f func(T) float64) (mean, standardError float64) {
	n := float64(len(updates))
	for _, u := range updates {
		mean += f(u) / n
	}
	var squares float64
	for _, u := range updates {
		squares += math.Pow(f(u)-mean, 2)
	}
	return mean, math.Sqrt(squares / (n - 1) / n)
}

// verdict says how the gradient of the rows relates to the true one. A higher one is worse.
type verdict int

const (
	unbiased verdict = iota
	reweighs
	// drifts is in no row of the manual: a small reward against that push turns the game into a witness of reverses.
	drifts
	reverses
)

func (v verdict) String() string {
	return [...]string{"unbiased", "weighs turns differently", "pushes a choice that changes no reward", "can reverse a sign"}[v]
}

// verdict returns the worst verdict of any choice.
func (m measurement) verdict() verdict {
	worst := unbiased
	for choice, truth := range m.truth {
		rows := m.rows[choice]
		margin := rounding + sigmas*m.standardError[choice]
		switch {
		case math.Abs(rows-truth) <= margin:
		case math.Abs(truth) <= rounding:
			worst = max(worst, drifts)
		case rows*truth < 0 && math.Abs(rows) > margin:
			worst = max(worst, reverses)
		default:
			worst = max(worst, reweighs)
		}
	}
	return worst
}

func (m measurement) warns(code notice.Code) bool {
	return slices.ContainsFunc(m.warnings, func(w notice.Warning) bool { return w.Code == code })
}

func (m measurement) String() string {
	text := fmt.Sprintf("%s, in %d trees", m.verdict(), m.trees)
	for _, choice := range slices.Sorted(maps.Keys(m.truth)) {
		text += fmt.Sprintf("\n%-8s truth %+.6f, rows %+.6f", choice, m.truth[choice], m.rows[choice])
		if m.standardError != nil {
			text += fmt.Sprintf(", standard error %.6f", m.standardError[choice])
		}
	}
	return text
}
