package jobs

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// walkingJob writes a job of two rollouts, whose game answers each move with a Python expression.
func walkingJob(t *testing.T, step, keys string) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := jobFile(t, "tasks: rows.jsonl\nenv: walk.py\npython: {workers: 1}\nsearch: {kind: group, size: 2}\n"+
		"policy: {kind: scripted, path: replies.yaml}\n"+keys)
	writeFile(t, filepath.Dir(file), "rows.jsonl", []byte(`{"prompt": "Walk."}`))
	writeFile(t, filepath.Dir(file), "walk.py", []byte(`moves = iter(range(1000))
class Walk:
    def reset(self, **row):
        self.n = 0
    def step(self, reply: str):
        self.n += 1
        return `+step))
	return withReplies(t, file, []string{"I go north."})
}

func TestAConstantRewardOfAnEnvironmentIsNamed(t *testing.T) {
	const loses = `"", -1.0, True`
	for name, c := range map[string]struct{ step, keys, want string }{
		"it stops no older job": {loses, "warnings: {reward-constant: error}", "^the environment gave -1 to each of the first 2 rollouts"},
		"as a part":             {loses, "reward: [env]", "^reward env gave -1"},
		"ignored with others":   {loses, "warnings: {reward-constant: ignore}", "^$"},
		"it varies":             {`"", -1.0 - next(moves), True`, "", "^$"},
		"a limit is the cause":  {`"On.", 0.0, False`, "", "need not be the cause: 2 of 2 rollouts ended at the limit max_steps"},
	} {
		t.Run(name, func(t *testing.T) {
			sum := ran(t, walkingJob(t, c.step, c.keys), "--out", newDir(t))
			assert.Regexp(t, c.want, warningOf(sum.Notices, notice.EnvRewardConstant))
		})
	}
}

func TestGroupsOfOneNeedMoreEvidenceOfAConstantReward(t *testing.T) {
	for losses, want := range map[int]string{63: "^$", 64: "gave -1 to each of the first 64 rollouts"} {
		file := walkingJob(t, fmt.Sprintf(`"", -1.0 if next(moves) < %d else 1.0, True`, losses), "credit: critic")
		sum := ran(t, file, "--out", newDir(t), "--set", "search.size=1", "--set", "tasks.epochs=70", "--set", "run.concurrency=1")
		assert.Regexp(t, want, warningOf(sum.Notices, notice.EnvRewardConstant))
		assert.Empty(t, warningOf(sum.Notices, notice.NoAdvantage))
		assert.Zero(t, sum.Flat, "groups with zero variance")
	}
}

func TestNoTaskRestsWithACritic(t *testing.T) {
	file := walkingJob(t, `"", 1.0, True`, "credit: critic")
	sum := ran(t, file, "--out", newDir(t), "--set", "tasks.epochs=4", "--set", "tasks.max_rest=8")
	assert.Contains(t, warningOf(sum.Notices, notice.KeyUnused), "a critic learns from every group")
	assert.EqualValues(t, 4, sum.Groups)
}

func TestTheLimitThatEndsMostRolloutsIsNamed(t *testing.T) {
	const unpaid, paid = `"On.", 0.0, False`, `"On.", 1.0, False`
	for name, c := range map[string]struct{ step, keys, want string }{
		"the default steps":      {paid, "", `^2 of 2 rollouts ended at the limit max_steps \(now 500\). That is the safety limit`},
		"too few steps":          {unpaid, "agent: {max_steps: 3}", `now 3`},
		"a forced answer":        {`"On.", 0.0, self.n == 4`, "agent: {max_steps: 3, final_answer: true}", `now 3`},
		"folds take steps":       {paid, "agent: {max_steps: 4}\ncontext: {kind: summarize, trigger: turns}", "A fold counts as a turn too"},
		"free folds":             {unpaid, "agent: {max_steps: 4}\ncontext: {kind: summarize, trigger: turns, no_step: true}", "Raise agent.max_steps$"},
		"long observations":      {`"On. " * 200, 0.0, False`, "agent: {max_response_tokens: 100}", `Raise agent.max_response_tokens \(now 100`},
		"a full context":         {`"On. " * 300000, 0.0, False`, "agent: {max_steps: 200}", "context_full.*add a fold with `context: summarize`$"},
		"a single step":          {unpaid, "agent: {max_steps: 1}", "^$"},
		"a chosen horizon":       {paid, "agent: {max_steps: 3}", "^$"},
		"the game's own horizon": {`"On.", 0.0, False, self.n == 2, {}`, "", "^$"},
		"done in the last step":  {`"On.", 0.0, self.n == 3`, "agent: {max_steps: 3}", "^$"},
		"reply-cut says it":      {unpaid, "agent: {max_rollout_tokens: 2}", "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			sum := ran(t, walkingJob(t, c.step, c.keys), "--out", newDir(t))
			assert.Regexp(t, c.want, warningOf(sum.Notices, notice.LimitReached))
		})
	}
}

func TestTheStopsOfSubAgentsAreCountedAndKept(t *testing.T) {
	file := buyerJob(t, "{path: notes.py, trigger: turns}", orderCall)
	writeManager(t, file, "notes = await c.ask(request, tools=True, steps=1)")
	out := newDir(t)
	sum := ran(t, file, "--out", out)
	assert.Equal(t, map[rollout.StopReason]int{rollout.StopMaxSteps: 2}, sum.SubAgents)
	assert.Regexp(t, "^2 of 2 sub-agents.* max_steps.*`steps` of `ask`", warningOf(sum.Notices, notice.LimitReached))
	assert.Equal(t, sum.SubAgents, ran(t, file, "--out", out, "--resume").SubAgents)
}

func TestInvalidCallsThatUseUpALimitAreNamed(t *testing.T) {
	unknown := strings.Replace(orderCall, "get_order", "find_order", 1)
	wrong := strings.Replace(orderCall, "order_id", "number", 1)
	broken := strings.Replace(orderCall, "}}", "}", 1)
	const steps, named = "agent={max_steps: 4, max_parse_failures: -1}", "In 2 of them, invalid calls used up the limit "
	for name, c := range map[string]struct {
		replies []string
		set     string
		code    notice.Code
		want    string
	}{
		"an unknown tool":  {[]string{unknown}, steps, notice.LimitReached, named + `\(unknown_tool \d+\).*find_order`},
		"bad arguments":    {[]string{wrong}, steps, notice.LimitReached, named + `\(bad_arguments \d+\).*order_id`},
		"unreadable calls": {[]string{broken}, steps, notice.LimitReached, named + `\(unreadable \d+\).*parser`},
		"a good call too":  {[]string{unknown + orderCall}, steps, notice.LimitReached, "Raise agent.max_steps$"},
		"only the first":   {[]string{unknown, orderCall}, steps, notice.LimitReached, "Raise agent.max_steps$"},
		"all tokens":       {[]string{unknown}, fmt.Sprintf("agent={max_rollout_tokens: %d}", 3*(len(scripted.Encode(unknown))+1)), notice.LimitReached, "max_tokens. " + named},
		"the last is cut":  {[]string{unknown}, "agent={max_rollout_tokens: 300}", notice.ReplyCut, named},
		"a long reply":     {[]string{unknown, unknown, unknown, "The buyer may live in any town of the north, but the order does not say which one it is, so I will have to guess at it."}, "agent={max_tokens: 100}", notice.ReplyCut, "Raise agent.max_tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			var turns [][]string
			for i := range 8 {
				turns = append(turns, []string{c.replies[min(i, len(c.replies)-1)]})
			}
			file := withReplies(t, buyerJob(t, "append_only", ""), turns...)
			warning := warningOf(ran(t, file, "--out", newDir(t), "--set", c.set).Notices, c.code)
			assert.Regexp(t, c.want, warning)
			assert.NotEqual(t, strings.Contains(warning, "Raise"), strings.Contains(warning, "invalid"), warning)
		})
	}
}

func TestInvalidCallsOfSubAgentsAreNamed(t *testing.T) {
	file := buyerJob(t, "{path: notes.py, trigger: turns}", strings.Replace(orderCall, "get_order", "find_order", 1))
	writeManager(t, file, "notes = await c.ask(request, tools=True, steps=1)")
	warning := warningOf(ran(t, file, "--out", newDir(t)).Notices, notice.LimitReached)
	assert.Regexp(t, `^2 of 2 sub-agents.* Invalid calls used up the limit \(unknown_tool`, warning)
}
