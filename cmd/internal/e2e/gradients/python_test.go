package gradients

import (
	"fmt"
	"slices"
	"testing"
)

// oneTrunk samples its first two turns only once.
const oneTrunk = `
async def search(t):
    [path] = await t.expand([t.root], steps=2)
    await t.expand([path[-1]] * 4)
`

// forkBeforeLastTurn chooses its fork by the length of a rollout. %s is the value of apart.
const forkBeforeLastTurn = `
async def search(t):
    [path, _] = await t.expand([t.root] * 2)
    await t.expand([path[-1].parent] * 2, apart=%s)
`

// retryFailure chooses its fork by a reward. %s is the value of apart.
const retryFailure = `
async def search(t):
    [path, _] = await t.expand([t.root] * 2)
    if path[-1].reward < 0.5:
        await t.expand([path[-1].parent] * 2, apart=%s)
`

func inPython(weight float64, name, source string) setting {
	s := searching(weight, "{kind: python, path: method.py, name: "+name+"}")
	s.python = source
	return s
}

func pythonSearches(t *testing.T) []method {
	shown := func(weight float64, page, name string) setting {
		return inPython(weight, name, functionOf(t, page, name))
	}
	afterwards := func(weight float64, source, apart string) setting {
		return inPython(weight, "search", fmt.Sprintf(source, apart))
	}
	const guide = "docs/guides/trees.md"
	notesOnly := shown(4, guide, "fork_at_fold").with("credit: {kind: python, path: method.py, name: notes_only}")
	notesOnly.python += functionOf(t, guide, "notes_only")
	return []method{
		{name: "`fork` of the guide", trials: shown(6, guide, "fork").on(earlyEnd(), rareMove(), stepLimit())},
		{name: "one trunk with several branches", trials: slices.Concat(
			inPython(4, "search", oneTrunk).on(earlyEnd(), uselessDetour(), folds()),
			shown(2, "docs/guides/debugging.md", "fork").on(earlyEnd()),
		)},
		{name: "`fork_at_fold` of the guide", trials: notesOnly.on(folds())},
		{name: "a fork that is chosen by a reward", trials: afterwards(4, retryFailure, "False").on(lottery(0.201))},
		{name: "a fork that is chosen by later turns", trials: afterwards(4, forkBeforeLastTurn, "False").on(badDetour()), silent: true},
		{name: "either of these with `apart=True`", trials: slices.Concat(
			afterwards(2, retryFailure, "True").on(lottery(0.201)),
			afterwards(2, forkBeforeLastTurn, "True").on(badDetour(), earlyEnd()),
		)},
	}
}
