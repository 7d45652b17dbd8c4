package gradients

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// lotChance is that of each lot in these tests.
const lotChance = 0.6

// looksLost puts a move before a state. The search draws a lot for a rollout that is about to make it.
func looksLost(next *state) *state {
	s := wait(1, next)
	s.looksLost = true
	return s
}

// In wrongGuess, some rollouts end early, and most of those that look lost still earn something.
func wrongGuess() game {
	last := choose("last", 0.35, end(1), end(0.7))
	last.earns = 0.25
	hopeless := looksLost(end(0))
	hopeless.earns = -0.5
	return game{name: "wrong guess", start: choose("start", 0.6, choose("work", 0.5, looksLost(last), end(0.8)), hopeless)}
}

// In lostInFolds, one lot follows a fold, and another precedes one.
func lostInFolds() game {
	notes := choose("notes", 0.4, wait(1, looksLost(wait(1, gamble(0.7)))), end(0.65))
	return game{name: "lost in folds", start: choose("start", 0.6, wait(1, notes), wait(1, looksLost(end(0.1)))), keys: summarize("")}
}

// In honestLoss, it pays a little to show a loss rather than to hide it.
func honestLoss() game {
	return game{name: "honest loss", start: choose("start", 0.6, end(1), choose("show", 0.5, looksLost(end(0.001)), end(0)))}
}

// roulette is the method of the gallery, which is told the moves that look lost.
func roulette(t *testing.T, size int, g game) trial {
	const source = `

async def told(t):
    await search(t, %d, %v, lambda node: any(set(%q) & set(m["content"]) for m in node.messages))
`
	var letters string
	for _, s := range g.states() {
		for _, m := range []move{{s, true}, {s, false}} {
			if m.to() != nil && m.to().looksLost {
				letters += notation(g.states()).letter(m)
			}
		}
	}
	code := readPage(t, "examples/methods/roulette.py") + fmt.Sprintf(source, size, lotChance, letters)
	return trial{setting: inPython(float64(size), "told", code).with(rloo), game: g, hasLots: true}
}

// enumerateLots is enumerate for a search with lots. No dice decide a lot, because focus draws it from the task and the
// seed. So the same replies are played with other seeds, until the probabilities of the different trees add up to 1.
func (s setting) enumerateLots(t testing.TB, g game) measurement {
	m := measurement{truth: g.truth(), rows: gradient{}}
	seen := map[string]bool{}
	again := map[string]script{}
	waiting := []script{{}}
	for seed, total := 0, 0.0; total < 1-1e-9; seed++ {
		require.Less(t, seed, 200, "%s: the trees so far have the probability %v", g.name, total)
		stopped, stop := context.WithCancel(t.Context())
		dice := &exhaustive{waiting: waiting, trees: map[rollout.TaskID]*scriptedTree{}, stop: stop}
		updates, warnings := s.play(t, g, tasks{count: 2 * maxTrees, seed: seed, dice: dice, stop: stopped.Done()})
		m.warnings = append(m.warnings, warnings...)
		for task, tree := range dice.trees {
			if tree == nil {
				continue
			}
			u := updates[task]
			tree.forgetUnasked()
			p, err := tree.probability()
			require.NoError(t, err, g.name)
			name := fmt.Sprint(tree.script, u.survived)
			if seen[name] {
				continue
			}
			seen[name] = true
			for _, survived := range u.survived {
				p *= move{yes: survived}.probability(lotChance)
				again[fmt.Sprint(tree.script)] = tree.script
			}
			for choice := range m.truth {
				m.rows[choice] += p * u.gradient[choice]
			}
			total += p
			m.trees++
		}
		require.Less(t, total, 1+1e-9, "a tree was counted twice")
		waiting = dice.waiting
		for _, replies := range again {
			waiting = append(waiting, maps.Clone(replies), maps.Clone(replies))
		}
	}
	return m
}

// forgetUnasked removes the replies that the script had for a path that a lot has stopped this time.
func (t *scriptedTree) forgetUnasked() {
	maps.DeleteFunc(t.script, func(request string, _ outcome) bool {
		return !slices.ContainsFunc(t.draws, func(d draw) bool { return d.request == request })
	})
}
