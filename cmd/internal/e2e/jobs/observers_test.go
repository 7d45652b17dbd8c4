package jobs

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

const kiosk = `class Kiosk:
    def reset(self, **row): self.paid = 0
    def look(self) -> str:
        "Look at the price."
        return "It costs 7."
    def pay(self) -> str:
        "Pay."
        self.paid += 1
        return "Paid."
    def get_reward(self): return self.paid
`

const observers = `def length(episode): return episode.tokens
def nothing(episode): return 0
def paid(episode): return episode.env.paid
def broken(episode): import no_such_package; return 1
def never(episode): return None
def fragile(episode): return 1 / ("first" in str(episode.prompt))
`

const askingProgram = `from urllib.request import Request, urlopen
async def play(base_url, api_key):
    body = b'{"model": "m", "messages": [{"role": "user", "content": "Take notes"}]}'
    headers = {"Authorization": "Bearer " + api_key, "Content-Type": "application/json"}
    urlopen(Request(base_url + "/chat/completions", body, headers)).read()
`

// kioskJob has two tasks, in which the model looks twice and pays in its third and last step.
func kioskJob(t *testing.T) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := jobFile(t, "tasks: rows.jsonl\nenv: kiosk.py\npython: {workers: 1}\nsearch: {kind: group, size: 1}\n"+
		"policy: {kind: scripted, path: replies.yaml}\nagent: {max_steps: 3}\ncredit: {singleton: raw}")
	call := func(name string) []string {
		return []string{`<tool_call>{"name": "` + name + `", "arguments": {}}</tool_call>`}
	}
	replies, err := json.Marshal([]map[string]any{
		{"contains": "Pay now", "turns": [][]string{call("pay")}},
		{"contains": "Take notes", "turns": [][]string{{"Pay now."}}},
		{"turns": [][]string{call("look"), call("look"), call("pay"), {"Done."}}},
	})
	require.NoError(t, err)
	for name, text := range map[string]string{
		"replies.yaml": string(replies),
		"rows.jsonl":   `{"prompt": "The first."}` + "\n" + `{"prompt": "The second."}`,
		"kiosk.py":     kiosk,
		"observers.py": observers,
		"steps.py":     "class Steps:\n    def reset(self, **row): pass\n    def step(self, reply: str) -> tuple[str, float, bool]: return 'Go on.', 1.0, False",
		"credit.py":    "def advantages(group): return [r.turns[0].reward for r in group]",
		"program.py":   askingProgram + "    return 3",
		"helper.py":    "async def compact(c):\n    await c.ask([{'role': 'user', 'content': 'Pay now.'}], tools=['pay'], steps=1)",
	} {
		writeFile(t, filepath.Dir(file), name, []byte(text))
	}
	return file
}

const foldAtLastStep = "--set=context={kind: summarize, instruction: Take notes, trigger: {kind: turns, every: 2}}"

func rewardIn(file, name, weight string) string {
	return "{path: " + filepath.Join(filepath.Dir(file), "observers.py") + ", name: " + name + ", weight: " + weight + "}"
}

// learnedFrom plays a job, and returns what a trainer would read in each row.
func learnedFrom(t *testing.T, args ...string) (rows [][]any) {
	for _, s := range samplesIn(t, ran(t, append(args, "--out", newDir(t))...).Dir) {
		rows = append(rows, []any{s.TokenIDs, s.Reward, s.RewardOutcome, s.Advantages, s.Truncated, s.StopReason})
	}
	require.NotEmpty(t, rows)
	return rows
}

func TestARewardOfWeightZeroChangesNoRow(t *testing.T) {
	t.Parallel()
	file := kioskJob(t)
	length, never := rewardIn(file, "length", "0"), rewardIn(file, "never", "1, on_error: skip")
	own := func(key, name string) string { return "--set=" + key + "=" + filepath.Join(filepath.Dir(file), name) }
	folding := []string{foldAtLastStep}
	for name, c := range map[string]struct {
		keys             []string
		others, observer string
	}{
		"beside env":                     {folding, "env, ", length},
		"alone":                          {folding, "", length},
		"one that breaks":                {folding, "env, ", rewardIn(file, "fragile", "0.0")},
		"one that never works":           {[]string{"--set=run.give_up_after=1"}, "", rewardIn(file, "broken", "0")},
		"one that lacks its column":      {[]string{"--set=tasks.skip_bad_rows=true"}, "", "{kind: number, weight: 0}"},
		"beside one that does not apply": {append(folding, "--set=warnings.env-reward-unused=ignore"), never + ", ", length},
		"with rewards at each step":      {[]string{own("env", "steps.py"), own("credit", "credit.py")}, "", length},
		"with a program":                 {[]string{"--set=env=reply", "--set=player.kind=program", own("player.path", "program.py")}, "", length},
	} {
		t.Run(name, func(t *testing.T) {
			with := func(rewards string) [][]any {
				return learnedFrom(t, append([]string{file, "--set=reward=[" + rewards + "]"}, c.keys...)...)
			}
			assert.ElementsMatch(t, with(c.others), with(c.others+c.observer))
		})
	}
}

func TestOnlyRewardsOfWeightZero(t *testing.T) {
	t.Parallel()
	file := kioskJob(t)
	alone := "--set=reward=" + rewardIn(file, "length", "0")
	now := ran(t, file, alone, "--out", newDir(t))
	assert.Equal(t, 2.0, now.Reward)
	assert.Equal(t, 2, now.Rewards["length"].Scored)
	assert.Empty(t, textsOfCode(now, notice.EnvRewardUnused))
	reusing := ran(t, file, "--set=reward="+rewardIn(file, "fragile", "0"), "--reuse", now.Dir, "--out", newDir(t))
	assert.Equal(t, 2.0, reusing.Reward)
	assert.Contains(t, textsOfCode(reusing, notice.RewardBroke), "weight 0")

	for name, keys := range map[string][]string{
		"env is among them":       {"--set=reward={kind: env, weight: 0}"},
		"a program returns none":  {alone, "--set=env=reply", "--set=player.kind=program", "--set=player.path=" + textFile(t, "silent.py", askingProgram)},
		"there is no environment": {alone, "--set=env=reply"},
	} {
		sum := ran(t, append([]string{file, "--out", newDir(t)}, keys...)...)
		assert.Equal(t, []float64{2, 0}, []float64{float64(sum.Scored), sum.Reward}, name)
	}
}

func TestNoFoldTakesTheLastTurnWithTools(t *testing.T) {
	t.Parallel()
	file := kioskJob(t)
	now := ran(t, file, foldAtLastStep, "--set=reward=[env, "+rewardIn(file, "nothing", "1")+"]", "--out", newDir(t))
	assert.Equal(t, 2.0, now.Reward)
	assert.Equal(t, 2, now.Stops["answered"])

	unscored, _, _ := strings.Cut(kiosk, "    def get_reward")
	writeFile(t, filepath.Dir(file), "kiosk.py", []byte(unscored))
	assert.Equal(t, 2.0, ran(t, file, foldAtLastStep, "--set=reward="+rewardIn(file, "paid", "1"), "--out", newDir(t)).Reward)
}

func TestNoSubAgentActsBeforeAnIgnoredAnswer(t *testing.T) {
	t.Parallel()
	file := kioskJob(t)
	helper := "--set=context={no_step: true, path: " + filepath.Join(filepath.Dir(file), "helper.py") + "}"
	plain := ran(t, file, helper, "--out", newDir(t))
	now := ran(t, file, helper, "--set=agent.final_answer=true", "--out", newDir(t))
	// A sub-agent pays before each of the three steps, and the model pays once.
	assert.Equal(t, []float64{8, 8}, []float64{plain.Reward, now.Reward})
}
