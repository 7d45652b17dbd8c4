package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/cli"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// diary is a task in which each of three turns appends a word of its own to a file. The tests print the file, and
// pass if its last word ends with an even digit. So a row's ids say which files and reward it must have.
type diary struct {
	t    *testing.T
	keys string
	// stopAt is the number of the request that stops the job, or 0.
	stopAt int

	mu sync.Mutex
	// sampled has the prompt of each seed. asked counts the replies, and warned has the warnings.
	sampled map[int64][]rollout.TokenID
	asked   int
	warned  string
}

var (
	diaryWord  = regexp.MustCompile(`word\d+`)
	diaryFirst = regexp.MustCompile(`FIRST<(.*?)>`)
)

// newDiary makes one task for each command, which the first turn runs too.
func newDiary(t *testing.T, keys, setup string, commands ...string) *diary {
	slowtest.Mark(t)
	python := os.Getenv("FOCUS_PROGRAMS_PYTHON")
	if python == "" {
		t.Skip("FOCUS_PROGRAMS_PYTHON is not set")
	}
	sandboxtest.Need(t)
	var rows []byte
	for i, command := range commands {
		row, err := json.Marshal(map[string]string{
			"id": fmt.Sprint(i), "prompt": "FIRST<" + command + ">", "setup": setup, "test": "cat diary; tail -1 diary | grep -q '[02468]$'",
		})
		require.NoError(t, err)
		rows = append(append(rows, row...), '\n')
	}
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(tasks, rows, 0o600))
	keys = fmt.Sprintf("{tasks: %q, env: terminal, policy: diary, parser: hermes, python: {interpreter: %q}, %s}", tasks, python, keys)
	return &diary{t: t, keys: keys, sampled: map[int64][]rollout.TokenID{}}
}

func (d *diary) run(out string) (job.Summary, error) {
	ctx, cancel := context.WithCancel(d.t.Context())
	defer cancel()
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "diary", "", func(none) (policy.Policy, error) {
		return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.asked+1 == d.stopAt {
				cancel()
				return nil, context.Canceled
			}
			d.asked, d.sampled[c.Sampling.Seed] = d.asked+1, c.Prompt.Tokens.Slice()
			command := fmt.Sprintf("echo word%d >> diary", uint64(c.Sampling.Seed)%1e9)
			if turn := len(diaryWord.FindAllString(c.Text(), -1)); turn == 0 {
				command += "; " + diaryFirst.FindStringSubmatch(c.Text())[1]
			} else if turn == 3 {
				command = "echo COMPLETE_TASK_AND_SUBMIT_FINAL_OUTPUT"
			}
			return append(scripted.Encode(hermesCall("bash", fmt.Sprintf(`{"command": %q}`, command))), scripted.IMEnd), nil
		}), nil
	})
	cmd.RegisterReward(r, "names", "", func(none) (reward.Reward, error) { return naming(func() int { return 2 }), nil })
	var scored atomic.Int64
	cmd.RegisterReward(r, "later", "", func(none) (reward.Reward, error) { return naming(func() int { return int(scored.Add(1)) }), nil })
	plan, err := job.Parse(r, "job", []byte(d.keys), nil)
	require.NoError(d.t, err)
	plan.Notice = d
	cli.ShowWarnings(d, plan.Warnings)
	return plan.Run(ctx, job.Options{Out: out, Resume: true})
}

func (d *diary) Write(text []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.warned += string(text)
	return len(text), nil
}

// naming is the reward of the tests, with a turn for rewind.
func naming(turn func() int) reward.Reward {
	return reward.Reward{Name: "names", ReadsEnv: true, Score: func(_ context.Context, samples []reward.Sample) (out []reward.Score) {
		for _, s := range samples {
			out = append(out, reward.Score{Value: s.Outcome, Extra: fmt.Appendf(nil, `{"mistake_turn": %d}`, turn())})
		}
		return out
	}}
}

// check compares each row with the oracle, and returns the rows of each task that have a score.
func (d *diary) check(out string) map[rollout.TaskID][]*dataset.Sample {
	run, err := dataset.Read(out)
	require.NoError(d.t, err)
	rows, trained := map[rollout.TaskID][]*dataset.Sample{}, 0
	for row, err := range run.Samples() {
		require.NoError(d.t, err)
		for _, turn := range row.Info.Turns {
			require.Equal(d.t, d.sampled[turn.Seed], row.TokenIDs[:turn.At])
			trained += int(row.LossMask[turn.At])
		}
		if row.StopReason == rollout.StopFailed {
			require.True(d.t, row.Reward == nil && !row.Valid && strings.HasPrefix(row.Info.Failure.Cause, "not_reproduced_"), "%+v", row.Info)
			continue
		}
		words := diaryWord.FindAllString(string(scripted.Bytes{}.AppendBytes(nil, row.TokenIDs)), -1)
		require.Len(d.t, words, 3)
		require.Equal(d.t, words, diaryWord.FindAllString(row.Info.Volatile.Report, -1), "the files are those of the row's own history")
		var patches string
		for _, diff := range row.Info.Volatile.Diffs {
			patches += diff.Patch
		}
		require.Equal(d.t, words, diaryWord.FindAllString(patches, -1), "the diffs cover the whole rollout")
		require.EqualValues(d.t, 1-words[2][len(words[2])-1]%2, *row.Reward)
		rows[row.TaskID] = append(rows[row.TaskID], row)
	}
	require.Len(d.t, d.sampled, trained, "each turn is trained once")
	return rows
}

const rewindKeys = "reward: names, search: {kind: rewind, size: 1, branches: 2, solved_above: 1}, "

func TestProgramBranchesWithMiniSWEAgent(t *testing.T) {
	d, out := newDiary(t, rewindKeys+"player: {kind: program, agent: mini-swe-agent}", "date +%N > made", "date +%s%N"), newDir(t)
	sum, err := d.run(out)
	require.NoError(t, err)
	rows := d.check(out)
	require.Len(t, rows["0"], 3)
	for _, row := range rows["0"] {
		at := row.Info.Turns[2].At
		require.Equal(t, rows["0"][0].TokenIDs[:at], row.TokenIDs[:at], "all have the time that the parent has seen")
	}
	require.Equal(t, 2, sum.Gateway["reproduced"])
	require.Equal(t, 4+2*2, d.asked)
}

// Each round goes back to a turn of the branch before it, so a program is replayed from the replies of several rollouts.
func TestProgramBranchesOfBranches(t *testing.T) {
	const keys = "reward: later, search: {kind: rewind, size: 1, branches: 1, until_solved: true, solved_above: 1, budget: {leaves: 4}}, "
	d, out := newDiary(t, keys+plainPlayer(t), "true", "true"), newDir(t)
	sum, err := d.run(out)
	require.NoError(t, err)
	var began []int
	for _, row := range d.check(out)["0"] {
		if at := row.Info.RewoundTo; at != nil {
			began = append(began, *at)
		}
	}
	require.ElementsMatch(t, []int{1, 2, 3}, began)
	require.Equal(t, 3, sum.Gateway["reproduced"])
	require.Equal(t, 4+3+2+1, d.asked)
}

// plainAgent runs the commands of each reply, and writes a log with a random name.
const plainAgent = `import json, os, subprocess, sys, http.client
messages = [{"role": "user", "content": sys.stdin.read()}]
while True:
    body = json.dumps({"messages": messages, "tools": [{"type": "function", "function": {"name": "bash"}}]})
    api = http.client.HTTPConnection(os.environ["OPENAI_BASE_URL"].split("/")[2])
    api.request("POST", "/v1/chat/completions", body, {"x-api-key": os.environ["OPENAI_API_KEY"]})
    reply = json.load(api.getresponse())["choices"][0]["message"]
    open(os.path.expanduser("~/" + os.urandom(8).hex()), "w").write(body)
    call = reply["tool_calls"][0]
    if "COMPLETE" in call["function"]["arguments"]:
        break
    code, output = subprocess.getstatusoutput(json.loads(call["function"]["arguments"])["command"])
    messages += [reply, {"role": "tool", "tool_call_id": call["id"], "content": f"exit code {code}: {output}"}]
`

func plainPlayer(t *testing.T) string {
	script := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(script, []byte(plainAgent), 0o644))
	return fmt.Sprintf("player: {kind: program, command: [python, %q]}", script)
}

func TestProgramBranchesHaveNoSecretsInTheirDiffs(t *testing.T) {
	t.Setenv("PRIVATE_KEY", "First-Line-1\nSecond-Line-2")
	player := strings.Replace(plainPlayer(t), "{", "{variables: [PRIVATE_KEY], ", 1)
	d := newDiary(t, "search: {size: 1}, "+player, "true", `echo "$PRIVATE_KEY" | dd of=key status=none; touch "of-$OPENAI_API_KEY"`)
	out := newDir(t)
	_, err := d.run(out)
	require.NoError(t, err)
	diffs := d.check(out)["0"][0].Info.Volatile.Diffs
	require.Len(t, diffs, 3)
	require.Contains(t, diffs[1].Patch, "@@\n+***\n+***\n")
	require.Equal(t, "/app/of-***", diffs[2].Path)
}

func TestProgramBranchesAreDroppedAndTheJobGoesOn(t *testing.T) {
	d := newDiary(t, rewindKeys+"run: {give_up_after: 1}, "+plainPlayer(t), "true",
		"date +%s%N | tee ~/now", "date +%s%N | tr 0-9 g-p", "mktemp", "sleep 600 1<&- 2<&- &")
	out := newDir(t)
	sum, err := d.run(out)
	require.NoError(t, err)
	rows := d.check(out)
	dropped, all := sum.OfGateway("dropped")
	require.Equal(t, 6, all, "%v", dropped)
	require.GreaterOrEqual(t, dropped["files"], 2)
	require.GreaterOrEqual(t, dropped["output"], 2)
	require.Contains(t, d.warned, "did not reproduce its parent")
	require.Zero(t, sum.Failed+int(sum.Retries)+len(sum.Failures))
	require.Len(t, rows["3"], 3, "beside a process there is no branch point, so they start at the root")
	require.Equal(t, 3, sum.Gateway["busy"])
}

func TestProgramBranchesGoOnAfterAStop(t *testing.T) {
	keys := "run: {concurrency: 1}, search: {kind: tree-grpo, trees: 1, nodes: 3, rounds: 2, keep: 0}, " + plainPlayer(t)
	d := newDiary(t, keys, "true", "true")
	out := newDir(t)
	uninterrupted, err := d.run(out)
	require.NoError(t, err)
	require.Len(t, d.check(out)["0"], 7)
	require.Positive(t, uninterrupted.Gateway["reproduced"])

	asked, out := d.asked, newDir(t)
	d.asked = 0
	for _, d.stopAt = range []int{3, asked / 2, asked} {
		sum, _ := d.run(out)
		require.True(t, sum.Stopped)
	}
	d.stopAt = 0
	sum, err := d.run(out)
	require.NoError(t, err)
	require.Equal(t, uninterrupted.Verified.Digest, sum.Verified.Digest)
	require.Equal(t, asked, d.asked, "nothing is sampled twice")
}
