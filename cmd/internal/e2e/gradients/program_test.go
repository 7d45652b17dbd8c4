package gradients

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These are the habits of the agent program in testdata/program.py.
const (
	plain = "plain"
	// reviews asks a second agent after a success, and that agent then is the main one.
	reviews = "reviews"
)

// byProgram lets an agent program with a habit play a game, in place of the agent's loop and the referee.
func byProgram(habit string, g game) game {
	g.name += ", by a program: " + habit
	g.habit = habit
	return g
}

// In lostTwins, the program cannot repeat itself after one of the first moves, so the twins of that move are dropped.
func lostTwins() game {
	marked := wait(1, gamble(0.7))
	marked.confuses = true
	return byProgram(plain, game{name: "lost twins", start: choose("start", 0.6, marked, gamble(0.3))})
}

// withFold returns a game whose third move is made by the notes of a fold.
func withFold(start *state) game {
	return byProgram(plain, game{name: "notes", start: start, keys: summarize("")})
}

func programs() []method {
	notes := func(risky *state) *state { return choose("notes", 0.4, risky, end(0.65)) }
	return []method{{name: "`pairs` with an agent program", trials: slices.Concat(
		pairs(2, 1).on(byProgram(reviews, lottery(0.199)), lostTwins()),
		pairs(2, 2).on(byProgram(plain, earlyEnd()), byProgram(reviews, rareMove()), withFold(choose("start", 0.6, wait(1, notes(end(1))), end(0)))),
		pairs(2, 3).on(withFold(wait(2, notes(wait(1, gamble(0.7)))))),
	)}}
}

// programKeys writes the rules of a game and the tasks into a folder, and returns the keys of a job with the program.
func (g game) programKeys(t testing.TB, dir string, count int) string {
	type rule struct {
		Over     bool     `json:"over"`
		Reward   *float64 `json:"reward"`
		Confuses bool     `json:"confuses"`
	}
	rules := map[string]rule{}
	for _, s := range g.states() {
		for _, m := range []move{{s, true}, {s, false}} {
			if to := m.to(); to != nil {
				rules[notation(g.states()).letter(m)] = rule{to.over, to.reward, to.confuses}
			}
		}
	}
	text, err := json.Marshal(map[string]any{"habit": g.habit, "rules": rules})
	require.NoError(t, err)
	var rows strings.Builder
	for i := range count {
		fmt.Fprintf(&rows, "{\"id\": \"%d\", \"prompt\": \"Play.\"}\n", i)
	}
	source := readPage(t, "cmd/internal/e2e/gradients/testdata/program.py")
	for name, content := range map[string]string{"game.json": string(text), "tasks.jsonl": rows.String(), "program.py": source} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	const keys = "tasks: %q\nplayer: {kind: program, path: %q}\npython: {workers: 1}\n"
	return fmt.Sprintf(keys, filepath.Join(dir, "tasks.jsonl"), filepath.Join(dir, "program.py"))
}

func TestATwinThatSendsAnotherNumberIsDropped(t *testing.T) {
	t.Parallel()
	sum, _ := pairs(4, 1).run(t, lostTwins(), tasks{count: 2, dice: seeded{}})
	require.Positive(t, sum.Gateway["dropped.output"])
	require.Positive(t, sum.Gateway["reproduced"])
	require.Equal(t, 2*4, sum.Gateway["dropped.output"]+sum.Gateway["reproduced"])
}
