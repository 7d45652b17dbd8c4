package jobs

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// tossCoins is a model whose reply has three fair coins, each on its line. It wins with two heads.
func tossCoins(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	_, begun, _ := strings.Cut(c.Text(), "assistant\n")
	luck := rand.New(rand.NewPCG(uint64(c.Sampling.Seed), 1))
	text := begun
	for strings.Count(text, "\n") < 3 {
		text += []string{"H\n", "T\n"}[luck.IntN(2)]
	}
	text = fmt.Sprintf("%s, won: %v", strings.TrimSpace(text), chanceToWin(text))
	return append(scripted.Encode(text[len(begun):]), scripted.IMEnd), nil
}

// chanceToWin is the true value of the beginning of such a reply.
func chanceToWin(text string) float64 {
	switch {
	case strings.Count(text, "H") >= 2:
		return 1
	case strings.Count(text, "T") >= 2:
		return 0
	}
	return (chanceToWin(text+"H") + chanceToWin(text+"T")) / 2
}

// playCoins runs a command on that game, and returns its output.
func playCoins(t *testing.T, r *cmd.Registry, tasks int, keys string, args ...string) string {
	t.Helper()
	cmd.RegisterPolicy(r, "coins", "", func(none) (policy.Policy, error) { return scripted.New(tossCoins), nil })
	var rows, out, errs bytes.Buffer
	for i := range tasks {
		fmt.Fprintf(&rows, `{"prompt": "game %d", "answer": "1", "values": 7}`+"\n", i)
	}
	file := jobFile(t, fmt.Sprintf(`{tasks: %q, policy: coins, reward: {kind: exact, after: "won:"}, context: {kind: segments, tokens: 32, stop: ["\n"]}, %s}`,
		textFile(t, "tasks.jsonl", rows.String()), keys))
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, append(args, "--quiet", file), &out, &errs), errs.String())
	return out.String()
}

func TestStepValuesLieWithinTheirSamplingError(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	failures := textFile(t, "search.py", `async def search(t):
    for path in await t.expand([t.root] * 12):
        if not path[-1].reward:
            await t.expand(path[:-1] * 2)
`)
	for _, search := range []string{"python, path: " + failures, "vineppo, chains: 4, probes: 16", "spo-tree, widths: [2, 8, 8]", "puct, simulations: 48"} {
		t.Run(strings.Split(search, ",")[0], func(t *testing.T) {
			dir := newDir(t)
			playCoins(t, cmd.Builtin(), 12, "python: {workers: 1}, search: {kind: "+search+"}", "run", "--out", dir)
			branches := map[string][]int32{}
			for _, s := range samplesIn(t, dir) {
				branches[string(s.RolloutID)] = s.Branch
			}
			lines, _ := exported(t, dir, "--steps")
			// Different nodes with the same text have independent errors. They weigh by their samples, because puct stops
			// sampling at a node that began badly, so that a plain mean over its nodes is biased.
			misses, variances := map[string]float64{}, map[string]float64{}
			seen := map[string]bool{}
			for _, l := range lines {
				text := ""
				for i, step := range l.Get("completions").Array() {
					text += step.Str
					got, want := l.Get("values").Array()[i].Num, chanceToWin(text)
					samples := l.Get("samples").Array()[i].Num
					variance := want * (1 - want)
					require.InDelta(t, want, got, 4*math.Sqrt(variance/samples), l.Raw)
					if got > 0 || want == 0 {
						require.Equal(t, want > 0, l.Get("labels").Array()[i].Bool(), l.Raw)
					}
					node := fmt.Sprint(l.Get("task_id"), branches[l.Get("rollout_id").Str][strings.Count(text, "\n")], text)
					if !seen[node] {
						seen[node] = true
						misses[text] += samples * (got - want)
						variances[text] += samples * variance
					}
				}
				require.Regexp(t, `^game \d+[HT]\n[HT]\n[HT], won: [01]$`, l.Get("prompt").Str+text)
			}
			for _, text := range []string{"H\n", "T\n", "H\nT\n", "T\nH\n"} {
				assert.Less(t, math.Abs(misses[text]), 3*math.Sqrt(variances[text]), "%q", text)
			}
		})
	}
}

func TestPairsPreferTheBetterCoin(t *testing.T) {
	dir := newDir(t)
	playCoins(t, cmd.Builtin(), 1, "search: {kind: spo-tree, widths: [6, 6, 4]}", "run", "--out", dir)
	lines, _ := exported(t, dir, "--pairs")
	byDepth := map[int]int{}
	for _, l := range lines {
		chosen, rejected := l.Get("chosen.0.content").Str, l.Get("rejected.0.content").Str
		require.Regexp(t, `won: 1$`, chosen)
		require.Regexp(t, `won: 0$`, rejected)
		at := 0
		for chosen[at] == rejected[at] {
			at++
		}
		assert.Equal(t, "H", chosen[at:at+1], l.Raw)
		assert.Greater(t, l.Get("chosen_value").Num, l.Get("rejected_value").Num)
		assert.JSONEq(t, `[{"role": "user", "content": "game 0"}]`, l.Get("prompt").Raw)
		byDepth[at/2]++
	}
	assert.Len(t, byDepth, 3)
	assert.Equal(t, 1, byDepth[0], "six first coins are two rivals")
}

func TestStepsAndPairsOfPlainGroups(t *testing.T) {
	dir := newDir(t)
	playCoins(t, cmd.Builtin(), 2, "search: {size: 8, solved_above: -1}", "run", "--out", dir)
	task := string(samplesIn(t, dir)[0].TaskID)
	lines, stderr := exported(t, dir, "--steps", "--task", task, "--keep-columns")
	assert.Equal(t, "8 paths of 1 tree\n", stderr)
	replies := [2]map[string]bool{{}, {}}
	for _, l := range lines {
		text := l.Get("completions.0").Str
		assert.Equal(t, fmt.Sprintf("[[true],[%.1f],7]", chanceToWin(text)), l.Get("[labels,values,task_values]").Raw)
		replies[int(chanceToWin(text))][text] = true
	}
	lines, _ = exported(t, dir, "--pairs", "--task", task)
	assert.Len(t, lines, min(len(replies[0]), len(replies[1])))

	for flags, want := range map[string]string{
		"--steps --pairs": "cannot be used together", "--pairs --reward 1": "cannot be used together",
		"--tokenizer ./nowhere": "--tokenizer", "--steps --task none": "no rollout has a reward and matches",
	} {
		code, _, errs := focus(t, append([]string{"export", dir}, strings.Fields(flags)...)...)
		assert.Equal(t, cmd.ExitRefused, code, flags)
		assert.Contains(t, errs, want)
	}
}

func TestStepsHaveTheWholeEpisodeUnderEachManager(t *testing.T) {
	slowtest.Mark(t)
	const trigger = ", trigger: {kind: prompt_tokens, max: 450}"
	call := strings.Repeat("I add <two> numbers. ", 10) + "Now.\n\n<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>"
	want := strings.Repeat(fmt.Sprintf(call, "calculator", `{"expression":"2+3"}`)+"\n\n5\n\n", 7) + fmt.Sprintf(call, "submit", `{"answer":5}`)
	for _, manager := range []string{"append_only", "keep_recent, keep: 4" + trigger, "summarize, memory_role: assistant" + trigger} {
		api, dir := &witnessAPI{}, newDir(t)
		ran(t, jobFile(t, fmt.Sprintf(`{tasks: {count: 1}, env: calculator, policy: {kind: openai, url: %q}, search: {size: 1},
			agent: {max_steps: 30}, context: {kind: %s}}`, chatAPI(t, api.reply), manager)), "--out", dir)
		lines, _ := exported(t, dir, "--steps")
		assert.Equal(t, []string{want}, exportedColumn(lines, "completions.0"), manager)
	}
}
