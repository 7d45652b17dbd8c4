package gradients

// The number of trees is about the number of a game's endings to the power of the rollouts. So these games have at
// most five endings. Most begin with a start that can lose at once: the rollouts after a good start then share an
// advantage, and a biased method passes it on to the wrong choice.

func afterStart(good *state) *state { return choose("start", 0.6, good, end(0)) }

// gamble is a last choice that wins or loses.
func gamble(chance float64) *state { return choose("last", chance, end(1), end(0)) }

// The rollouts of earlyEnd have one, two or three turns.
func earlyEnd() game {
	work := choose("last", 0.35, end(1), end(0.7))
	return game{name: "early end", start: afterStart(choose("work", 0.5, work, end(0.8)))}
}

// rareMove has an unlikely move that is a little better than the usual one.
func rareMove() game {
	return game{name: "rare move", start: afterStart(choose("rare", 0.2, wait(1, end(1)), gamble(0.999)))}
}

// uselessDetour has a choice that changes only the length of a rollout.
func uselessDetour() game {
	last := gamble(0.7)
	return game{name: "useless detour", start: afterStart(choose("detour", 0.4, wait(2, last), last))}
}

// goodDetour has a long way that is a little better than the short one.
func goodDetour() game {
	return game{name: "good detour", start: afterStart(choose("detour", 0.5, wait(4, end(1)), gamble(0.999)))}
}

// badDetour has a long way that is a little worse than the short one.
func badDetour() game {
	return game{name: "bad detour", start: afterStart(choose("detour", 0.5, wait(3, gamble(0.999)), end(1)))}
}

// longDetour is badDetour with a much longer way.
func longDetour() game {
	return game{name: "long detour", start: afterStart(choose("detour", 0.5, wait(8, gamble(0.999)), end(1)))}
}

// In shortcut, all rollouts are long, except those that give up a little reward after a good start.
func shortcut() game {
	good := choose("shortcut", 0.5, end(0.99), wait(2, end(1)))
	return game{name: "shortcut", start: choose("start", 0.5, good, wait(3, end(0)))}
}

// lottery offers a sure reward, or a risk that earns 0.2 on average but mostly nothing.
func lottery(sure float64) game {
	return game{name: "lottery", start: choose("risk", 0.5, gamble(0.2), end(sure))}
}

// summarize returns a context manager that folds after every two turns. Its notes make a move.
func summarize(moreKeys string) string {
	return "context: {kind: summarize, trigger: {kind: turns, every: 2}, instruction: Notes., " +
		"max_reply_tokens: 8, include_folded_guidance: false, " + moreKeys + "}"
}

// In folds, the notes after the second reply choose between a safe end and a gamble, which needs another fold.
func folds() game {
	start := afterStart(wait(1, choose("notes", 0.4, wait(3, gamble(0.7)), end(0.65))))
	return game{name: "folds", start: start, keys: summarize("")}
}

// coldNotes is folds with notes that are sampled at a temperature below 1.
func coldNotes(temperature string) game {
	g := folds()
	g.keys = summarize("sampling: {temperature: " + temperature + "}")
	return g
}

// In crash, a rollout that is behind can end without a score.
func crash() game {
	return game{name: "crash", start: choose("start", 0.6, end(1), choose("crash", 0.4, unscored(), gamble(0.2)))}
}

// In stepLimit, a rollout that dawdles is cut off, and earns 0.
func stepLimit() game {
	start := choose("start", 0.6, end(1), choose("dawdle", 0.4, wait(5, end(0)), gamble(0.2)))
	return game{name: "step limit", start: start, keys: "agent: {max_steps: 4}"}
}

// inSegments makes all moves in one reply, with one segment for each.
func inSegments(g game) game {
	g.name += " in segments"
	g.form = oneReply
	g.keys = "context: {kind: segments, tokens: 3, no_step: true}"
	return g
}

func withTools(g game) game {
	g.name += " with tools"
	g.form = callPerMove
	return g
}

// commonGames are played by each method that claims to keep the signs.
func commonGames() []game {
	return []game{earlyEnd(), rareMove(), uselessDetour(), lottery(0.199), folds(), stepLimit(), inSegments(earlyEnd())}
}

// winOrLose returns games whose only rewards are 0 and 1.
func winOrLose() []game { return []game{rareMove(), uselessDetour(), stepLimit()} }
