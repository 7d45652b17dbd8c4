package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
)

// requireWarning requires a warning that matches a pattern. With an empty pattern, the code must have none.
func requireWarning(t *testing.T, sum job.Summary, code notice.Code, pattern string) {
	t.Helper()
	if pattern == "" {
		require.Empty(t, textsOfCode(sum, code))
		return
	}
	require.Regexp(t, pattern, textsOfCode(sum, code))
}

// Each of the four turns of a walk has the same number of tokens.
func TestWastedSamplingIsCounted(t *testing.T) {
	t.Parallel()
	const own = "search: own.py"
	for name, c := range map[string]struct {
		keys, code            string
		effective, uncompared float64
		warns                 string
	}{
		"pairs":            {"search: {kind: pairs, steps: 2}", "", 10, 0, ""},
		"probes":           {"search: {kind: vineppo, chains: 2, probes: 1}", "", 2, 0, ""},
		"a short trunk":    {"search: {kind: spo-tree, widths: [1, 4], segment: 2}", "", 4, 2.0 / 10, ""},
		"a long trunk":     {"search: {kind: spo-tree, widths: [1, 4], segment: 3}", "", 4, 3.0 / 7, "4.0 effective rollouts of 4.0 in a tree; 43% .* only trunk"},
		"unfinished paths": {"search: {kind: spo-tree, widths: [3, 4], budget: {leaves: 4}}", "", 4, 3.0 / 15, ""},
		"alone and apart":  {own, forkAfter("0", "await t.expand(path[:1], apart=True)"), 4, 6.0 / 14, "43%"},
		"two and apart":    {own, forkAfter("0", "await t.expand(path[:1] * 2, apart=True)"), 6, 0, ""},
		// One rollout has the share 1/2, and each of 16 has 1/32.
		"uneven": {own, forkAfter("1", "await t.expand(path * (16 if path[0].id == 1 else 1))"), 64.0 / 17, 0, "3.8 effective rollouts of 17.0 .* Each fork"},
	} {
		t.Run(name, func(t *testing.T) {
			sum := walkWith(t, c.keys, c.code)
			require.InDelta(t, c.effective, sum.Shapes.Effective/float64(sum.Groups), 1e-6)
			require.InDelta(t, c.uncompared, sum.Shapes.UncomparedShare(), 1e-9)
			requireWarning(t, sum, notice.TreeWasteful, c.warns)
		})
	}
}

// The package gradients checks that the methods with a warning are those with a bias.
func TestTheWarningOfBiasNamesItsCause(t *testing.T) {
	t.Parallel()
	const own = "search: own.py"
	const notes = "agent: {max_steps: 12}, context: {kind: summarize, trigger: {kind: turns, every: 2}, "
	uneven := forkAfter("1", "await t.expand(path * (1 if path[0].text == 'W' else 3))")
	for name, c := range map[string]struct{ keys, code, warns string }{
		"a paper":                  {"search: tree-grpo", "", `"tree-grpo" chooses .* ` + "`search: pairs`"},
		"a paper, with one turn":   {"search: tree-grpo, agent: {max_steps: 1, final_answer: false}", "", ""},
		"a budget that is reached": {"agent: {max_steps: 4}, search: {budget: {turns: 14}}", "", "search.budget has ended"},
		"a budget that is enough":  {"agent: {max_steps: 8}, search: {size: 3, budget: {turns: 18}}", "", ""},
		"a budget of leaves":       {"search: {budget: {leaves: 3}}", "", ""},
		"a dropped path":           {own, forkAfter("1", "await t.expand(path * 2 * (path[0].id == 1))"), "left paths unfinished"},
		"a fork by the reward":     {own, forkAfter("0", "path[-1].reward or await t.expand(path[:1])"), "choose each fork before sampling past it"},
		"the same, apart":          {own, forkAfter("0", "path[-1].reward or await t.expand(path[:1], apart=True)"), ""},
		"a reward of another path": {own, forkAfter("1", "(await t.expand(path * 2))[0][-1].reward"), ""},
		"uneven, by edges":         {own, uneven, ""},
		"uneven, by rollouts":      {own + ", credit: rloo", uneven, "counts the rollouts"},
		"uneven, by leaves":        {own + ", credit: {kind: td, value: leaf-mean}", uneven, "counts the rollouts"},
		"uneven by design":         {own + ", credit: rloo", forkAfter("1", "await t.expand(path * path[0].id)"), ""},
		"even, by leaves":          {own + ", credit: {kind: td, value: leaf-mean}", forkAfter("1", "await t.expand(path * 2)"), ""},
		"a mask that never acts":   {"credit: {overlong: mask}", "", ""},
		"greedy notes":             {notes + "sampling: {temperature: 0}}", "", "remove `sampling`"},
		"notes from one token":     {notes + "sampling: {top_k: 1}}", "", "remove `sampling`"},
		"notes like the replies":   {notes + "}, sampling: {temperature: 0.7}", "", ""},
		"a pilot with two values":  {"search: {pilot: 2}", "", ""},
	} {
		t.Run(name, func(t *testing.T) { requireWarning(t, walkWith(t, c.keys, c.code), notice.GradientBiased, c.warns) })
	}
}

func TestAGammaWithoutEffectIsNamed(t *testing.T) {
	t.Parallel()
	const tree = "search: {kind: pairs, steps: 2}, "
	for keys, warns := range map[string]string{
		"credit: {kind: gae}":                                  "",
		"credit: {kind: gae, gamma: 0.5}":                      "long and short ones alike",
		"credit: {kind: grpo, gamma: 0.5}":                     "changes no advantage",
		pairsThatEndEarly + ", credit: {kind: td, gamma: 0.5}": "long and short ones alike",
		tree + "credit: {gamma: 0.5}":                          "changes no advantage",
		tree + "credit: {kind: gae, gamma: 0.5}":               "",
		tree + "credit: {kind: combine, terms: [{method: rloo}, {method: td}], gamma: 0.5}": "",
	} {
		t.Run(keys, func(t *testing.T) { requireWarning(t, walkWith(t, keys, ""), notice.KeyUnused, warns) })
	}
}
