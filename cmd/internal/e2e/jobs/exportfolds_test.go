package jobs

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/job/starts"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// spellAndToss replies "a;b;1", then "a;b;2", and then "a;b;" with a coin. It goes on after the last segment that it sees.
func spellAndToss(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	prompt := c.Text()
	text := []string{"a;b;1", "a;b;2", "a;b;H"}[strings.Count(prompt, "next")]
	if c.Sampling.Seed%2 == 0 {
		text = strings.Replace(text, "H", "T", 1)
	}
	if strings.Contains(prompt, "Notes?") {
		text = fmt.Sprint("noted ", c.Sampling.Seed)
	} else if strings.HasSuffix(prompt, ";") {
		_, text, _ = strings.Cut(text, prompt[len(prompt)-2:])
	}
	return append(scripted.Encode(text), scripted.IMEnd), nil
}

const threeTurns = `class Game:
    def reset(self, **row): pass
    def step(self, reply): return "next", 0, reply[-1] in "HT"
`

func TestReadersOfARunKnowTheFoldsOfPythonManagers(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "spells", "", func(none) (policy.Policy, error) { return scripted.New(spellAndToss), nil })
	const (
		ask  = `await c.ask(c.messages + [{"role": "user", "content": "Notes?"}]`
		trim = `return c.messages + [{"role": "assistant", "ids": c.open_ids[2:]}]`
		edit = `return [{"role": "user", "content": "Again."}] + c.messages[1:]`
	)
	for _, c := range []struct {
		name, when, does string
		// targets are those of a success, with --notes. chosen has the replies of the better side, if there is a pair.
		targets, chosen string
	}{
		{"a rewrite in the second reply", `len(c.messages) == 3 and c.open_text == "a;b;"`, trim, "a;b;1 a;b;H", ""},
		{"notes and a rewrite in the last reply", `len(c.messages) == 5 and c.open_text == "a;b;"`, ask + "); " + trim, "a;b;1 a;b;2 noted", ""},
		{"questions that change nothing", `c.open_text != "a;"`, ask + ")", "a;b;1 a;b;2 a;b;H", "a;b;1 a;b;2 a;b;H"},
		{"untrained questions", "True", ask + ", train=False)", "a;b;1 a;b;2 a;b;H", "a;b;1 a;b;2 a;b;H"},
		{"untrained notes", "len(c.messages) == 1", ask + ", train=False); " + edit, "a;b;1 a;b;2 a;b;H", "a;b;1 a;b;2 a;b;H"},
		{"rival notes", "len(c.messages) == 1", ask + "); " + edit, "noted a;b;1 a;b;2 a;b;H", "noted"},
	} {
		t.Run(c.name, func(t *testing.T) {
			manager := textFile(t, "manager.py", fmt.Sprintf("reads_open_reply = True\nasync def compact(c):\n    if %s:\n        %s\n", c.when, c.does))
			file := jobFile(t, fmt.Sprintf(`{tasks: %q, env: {kind: python, path: %q}, reward: exact, policy: spells, search: {size: 7},
				warnings: {task-lost: ignore}, python: {workers: 1}, agent: {max_steps: 20}, context: [{kind: segments, tokens: 32, stop: [";"]}, %q]}`,
				textFile(t, "tasks.jsonl", `{"id": "t", "prompt": "Play.", "answer": "a;b;H"}`), textFile(t, "game.py", threeTurns), manager))
			var out, errs bytes.Buffer
			dir := newDir(t)
			require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"eval", file, "--quiet", "--json", "--keep-search", "--out", dir}, &out, &errs), errs.String())
			task := gjson.Get(out.String(), "results.0.tasks.0")
			assert.Equal(t, float64(task.Get("solved").Int()/4), task.Get("majority").Value())

			lines, _ := exported(t, dir, "--per-task", "1", "--notes")
			var targets, chosen []string
			for _, messages := range targetsOf(lines) {
				targets = append(targets, strings.Fields(messages[len(messages)-1])[0])
			}
			assert.ElementsMatch(t, strings.Fields(c.targets), targets)

			_, pairs, _ := focus(t, "export", dir, "--pairs", "--notes")
			for _, reply := range gjson.Get(pairs, `chosen.#(role=="assistant")#.content`).Array() {
				chosen = append(chosen, strings.Fields(reply.Str)[0])
			}
			assert.Equal(t, c.chosen, strings.Join(chosen, " "))

			lines, _ = exported(t, dir, "--steps")
			require.Len(t, lines, 7)
			for _, l := range lines {
				assert.Equal(t, "Play.", l.Get("prompt").Str)
				assert.Equal(t, "a;b;1\n\nnext\n\na;b;2\n\nnext\n\na;b;"+[]string{"T", "H"}[l.Get("values.0").Int()], l.Get("completions.0").Str)
			}
			lines, _ = exported(t, dir, "--steps", "--notes")
			assert.Regexp(t, cmp.Or(map[string]string{
				"rival notes":                           `^<notes>\nnoted \d+\n</notes>\n\na;b;1[^<]*$`,
				"notes and a rewrite in the last reply": `^[^<]*a;b;<notes>\nnoted \d+\n</notes>\n\n[HT]$`,
			}[c.name], `^[^<]*$`), lines[0].Get("completions.0").Str)
			checkStartsOfSpelling(t, dir)
		})
	}
}

func checkStartsOfSpelling(t *testing.T, dir string) {
	contents := func(s *rollout.Solved) (all []string) {
		require.NotNil(t, s)
		for _, m := range s.Messages {
			all = append(all, m.Content)
		}
		return all
	}
	earlier, err := starts.Open(t.Context(), starts.Config{From: dir}, "")
	require.NoError(t, err)
	solved, err := earlier.Of("t")
	require.NoError(t, err)
	assert.Equal(t, []string{"Play.", "a;b;1", "next", "a;b;2", "next", "a;b;H"}, contents(solved))

	run, err := dataset.Read(dir)
	require.NoError(t, err)
	rows, err := run.Rollout(string(samplesIn(t, dir)[0].RolloutID))
	require.NoError(t, err)
	assert.Equal(t, []string{"Play.", "a;b;1"}, contents(starts.Beginning(rows))[:2])
}
