package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const (
	roomsCode     = "testdata/scoring/credits.py"
	roomsSegments = `{kind: segments, tokens: 32, stop: ["\n\n"]}`
	roomsOpening  = "I go\n\n"
)

// inRooms runs a command on a walk whose policy moves up or down at random. An argument is a flag, a key or another job.
func inRooms(t *testing.T, command, dir string, more ...string) (code int, printed string) {
	t.Helper()
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "random", "", func(none) (policy.Policy, error) {
		return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			reply := []string{"up", "down"}[uint64(c.Sampling.Seed)%2]
			if !strings.HasSuffix(c.Text(), roomsOpening) {
				reply = roomsOpening + reply
			}
			return append(scripted.Encode(reply), scripted.IMEnd), nil
		}), nil
	})
	args := []string{command, "testdata/scoring/job.yaml", "--out", dir}
	for _, arg := range more {
		switch {
		case strings.HasPrefix(arg, "--"):
			args = append(args, arg)
		case strings.Contains(arg, "="):
			args = append(args, "--set", arg)
		default:
			args[1] = "testdata/scoring/" + arg
		}
	}
	var out, errs bytes.Buffer
	code = cmd.Run(t.Context(), r, args, &out, &errs)
	return code, out.String() + errs.String()
}

func roomRows(t *testing.T, dir string, more ...string) []*dataset.Sample {
	t.Helper()
	code, printed := inRooms(t, "run", dir, more...)
	require.Equal(t, cmd.ExitDone, code, printed)
	require.NotRegexp(t, `(credit|value)_raised`, printed)
	return samplesIn(t, dir)
}

func roomsCredit(name, keys string) string {
	return fmt.Sprintf("credit={path: %s, name: %s, %s}", roomsCode, name, keys)
}

// roomMoves returns a letter for each reply of a row.
func roomMoves(s *dataset.Sample) (moves string) {
	for _, rest := range strings.Split(string(s.Messages), `I go\n\n`)[1:] {
		moves += rest[:1]
	}
	return moves
}

func scoringFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "mine.py")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestScoringGRPOEqualsTheBuiltInOne(t *testing.T) {
	for _, c := range []struct{ search, keys string }{
		{"search=group", ""},
		{"search=tree-grpo", "overlong: soft, soft_overlong: {max: 50, buffer: 40}"},
	} {
		want := roomRows(t, newDir(t), c.search, "credit={kind: grpo, "+c.keys+"}")
		got := roomRows(t, newDir(t), c.search, roomsCredit("grpo", c.keys))
		require.Len(t, got, len(want))
		require.False(t, want[0].Info.ZeroSpread)
		for i := range want {
			require.InDeltaSlice(t, want[i].Advantages, got[i].Advantages, 1e-6)
			require.Equal(t, want[i].Weights, got[i].Weights)
			require.Equal(t, want[i].LossMask, got[i].LossMask)
		}
	}
}

// gigpo.json has what compute_gigpo_outcome_advantage of langfengQ/DrMAS gives for the moves of this group.
func TestScoringGiGPOEqualsThatOfItsAuthors(t *testing.T) {
	text, err := os.ReadFile("testdata/scoring/gigpo.json")
	require.NoError(t, err)
	var theirs map[string]map[string][]float32
	require.NoError(t, json.Unmarshal(text, &theirs))
	for _, args := range []string{"{}", "{scale: true, gamma: 0.5, step_weight: 2}"} {
		rows := roomRows(t, newDir(t), "credit={path: "+repository+"/examples/methods/gigpo.py, args: "+args+"}")
		var group []string
		for _, s := range rows {
			group = append(group, roomMoves(s))
		}
		for i, s := range rows {
			want := theirs[args][group[i]]
			require.Len(t, want, len(s.Info.Turns), "the group is %v", group)
			for k, turn := range s.Info.Turns {
				require.InDelta(t, want[k], s.Advantage(turn), 1e-5, "turn %d of %s", k, group[i])
			}
		}
	}
}

// With leaf-mean, the rows of a tree must give the gradient of all its rollouts trained one by one.
func TestScoringTrainsSharedTurnsOnce(t *testing.T) {
	rows := roomRows(t, newDir(t), "search={kind: puct, simulations: 32}", "context=["+roomsSegments+", {kind: summarize, trigger: {kind: turns, every: 2}}]", "credit.value=leaf-mean")
	type sums struct{ gradient, weight, trained float64 }
	want, got := map[[2]int]sums{}, map[[2]int]sums{}
	masked := map[[2]int]bool{}
	folds := 0
	for _, s := range rows {
		for _, turn := range s.Info.Turns {
			at := [2]int{int(turn.Node), turn.Turn}
			switch {
			case turn.Fold != nil:
				folds++
			case *s.Return < 0 && turn.N != len(roomsOpening):
				masked[at] = true
			default:
				want[at] = sums{want[at].gradient + *s.Return*float64(turn.N), want[at].weight + 1, 1}
			}
			if s.LossMask[turn.At] == 1 {
				got[at] = sums{float64(s.Advantage(turn) * s.Weights[turn.At]), float64(s.Weights[turn.At]), got[at].trained + 1}
			}
		}
	}
	require.Len(t, got, len(want))
	disputed := false
	for at, w := range want {
		require.InDeltaSlice(t, []float64{w.gradient, w.weight, 1}, []float64{got[at].gradient, got[at].weight, got[at].trained}, 1e-4, "node and turn %v", at)
		disputed = disputed || masked[at]
	}
	require.True(t, disputed, "no turn is masked by one rollout and trained by another")
	require.Positive(t, folds)
}

func TestScoringMasksRolloutsInATerm(t *testing.T) {
	reasons := map[string]bool{}
	for _, s := range roomRows(t, newDir(t), "credit={kind: combine, terms: [{weight: 0, method: grpo}, {weight: 3, method: {path: "+roomsCode+", name: winners}}]}") {
		reasons[s.Info.Invalid] = true
		require.Equal(t, *s.Reward > 0, s.Valid)
		if s.Valid {
			require.InDeltaSlice(t, []float32{3, 1}, []float32{s.Advantages[s.PromptLen], s.Weights[s.PromptLen]}, 1e-6)
		}
	}
	require.Equal(t, map[string]bool{"": true, "masked": true}, reasons)
}

func TestScoringLeavesGivenTurnsInThePrompt(t *testing.T) {
	for _, s := range roomRows(t, newDir(t), "tasks={path: testdata/scoring/solved.jsonl, start: {column: solution}}", roomsCredit("prompt_length", "")) {
		require.EqualValues(t, 1, s.GivenTurns)
		require.EqualValues(t, 3, s.Advantages[s.PromptLen])
	}
}

func TestScoringOfAgents(t *testing.T) {
	program, err := filepath.Abs("testdata/episode/critic.py")
	require.NoError(t, err)
	for reward, want := range map[string]map[string][]float32{
		"own_scores":   {"critic": {20, 21, 22}, "solver": {10, 11, 12}},
		"common_score": {"critic": {10, 12, 14}, "solver": {11, 13, 15}},
	} {
		got := map[string][]float32{}
		for _, s := range roomRows(t, newDir(t), "program.yaml", "player={kind: program, command: [python3, "+program+"], models: {critic: policy, solver: policy}}", "search.size=1",
			"reward={path: "+roomsCode+", name: "+reward+"}", roomsCredit("in_order", "drop_zero_spread: true"), "value="+roomsCode) {
			require.NotNil(t, s.Info.Estimate)
			require.False(t, s.Info.ZeroSpread)
			for _, turn := range s.Info.Turns {
				got[s.Info.Agent] = append(got[s.Info.Agent], s.Advantage(turn))
			}
		}
		require.Equal(t, want, got)
	}
}

func TestScoringErrorsNameTheirLine(t *testing.T) {
	for _, c := range []struct {
		section, body, want string
		code                int
	}{
		{"credit", "return [0]", `advantages in \S*mine.py:1: it has returned a list of 1 for the 8 rollouts`, cmd.ExitRefused},
		{"credit", "return [[0] * 9] * 8", `focus: .*mine.py:1: it has returned a list of 9 for the \d turns of rollouts\[0\]`, cmd.ExitRefused},
		{"credit", "x.reverse(); return [0] * 8", `mine.py:1: it has changed a list`, cmd.ExitRefused},
		{"value", "return [n.reward for n in x]", "value in \\S*mine.py:2: a Node has no `reward`", cmd.ExitRefused},
		{"value", "while True: pass", `value in \S*mine.py:2: the call took longer than 2 s \(value.limit\)`, cmd.ExitRefused},
	} {
		name := strings.Replace(c.section, "credit", "advantages", 1)
		keys := c.section + "={path: "
		if strings.HasPrefix(c.body, "while") {
			keys = "value={limit: 2s, path: "
		}
		code, printed := inRooms(t, "run", newDir(t), keys+scoringFile(t, "def "+name+"(x):\n    "+c.body+"\n")+"}")
		require.Regexp(t, c.want, printed)
		require.Equal(t, c.code, code, printed)
	}
	_, printed := inRooms(t, "run", newDir(t), "search=beam", "value="+roomsCode, "credit=td")
	require.Contains(t, printed, "set `search.rank: estimate`")
	_, printed = inRooms(t, "run", newDir(t), "credit.gamma=0.5")
	require.Contains(t, printed, "write args: {gamma: …}")
}

func TestScoringNeverTrainsNaN(t *testing.T) {
	file := scoringFile(t, `def advantages(rollouts):
    return [float("nan") if r.turns[1].text.endswith("down") else 1 for r in rollouts]
def value(nodes):
    return [float("nan") if n.text.startswith("I go\n\ndown") else 1 for n in nodes]
`)
	dir := newDir(t)
	code, printed := inRooms(t, "run", dir, "tasks.count=12", "search.size=1", "credit="+file, "value="+file, "run.retries=-1", "run.give_up_after=-1", "warnings.credit-broke=show")
	require.Equal(t, cmd.ExitDone, code, printed)
	require.Regexp(t, `advantages in \S*mine.py:1: it has returned nan for rollouts\[0\]`, printed)
	require.Regexp(t, `value in \S*mine.py:3: it has returned nan`, printed)
	got := map[string]bool{}
	for _, s := range samplesIn(t, dir) {
		got[roomMoves(s)[:2]+" "+s.Info.Invalid] = s.Advantages != nil
	}
	require.Equal(t, map[string]bool{"uu ": true, "ud credit-failed": false}, got)
}

func TestScoringSteersABeam(t *testing.T) {
	beam := []string{"tasks.count=3", "search={kind: beam, rank: estimate, keep: 1, children: 8}", "context=" + roomsSegments, "value=" + roomsCode}
	var digests []string
	for _, keys := range [][]string{{"run.concurrency=1"}, {"run.concurrency=64", "value.workers=2", "value.batch=3"}} {
		dir := newDir(t)
		for _, s := range roomRows(t, dir, append(beam, keys...)...) {
			moves := roomMoves(s)
			require.Regexp(t, "^(uu|udu.)$", moves, "each kept move goes up, unless that has ended the walk")
			require.EqualValues(t, strings.Count(moves, "u")-strings.Count(moves, "d"), *s.Info.Estimate)
		}
		_, out, _ := focus(t, "verify", dir, "--json")
		var report struct{ Digest string }
		require.NoError(t, json.Unmarshal([]byte(out), &report))
		require.NotEmpty(t, report.Digest)
		digests = append(digests, report.Digest)
	}
	require.Equal(t, digests[0], digests[1])
	_, printed := inRooms(t, "eval", newDir(t), append(beam, "--keep-search")...)
	require.Regexp(t, `chosen by the value model.* 100.*without the ground truth`, printed)
}

func TestReuseCallsValuesAndCreditsAgain(t *testing.T) {
	const impure = "import random\ndef value(nodes):\n    return [%d + random.SystemRandom().random() / 2 for _ in nodes]\n"
	file := scoringFile(t, fmt.Sprintf(impure, 1))
	keys := []string{"value=" + file, roomsCredit("by_value", "")}
	dir := newDir(t)
	first := roomRows(t, dir, keys...)[0]
	again := roomRows(t, newDir(t), append(keys, "--reuse="+dir)...)[0]
	require.Equal(t, first.TokenIDs, again.TokenIDs)
	require.NotEqual(t, first.Advantages, again.Advantages)

	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, impure, 5), 0o600))
	changed := newDir(t)
	_, printed := inRooms(t, "run", changed, append(keys, "--reuse="+dir)...)
	require.InDelta(t, 5.5, samplesIn(t, changed)[0].Advantages[first.PromptLen], 0.5)
	require.Contains(t, printed, "set value.batch to 1")
	require.Contains(t, printed, "mine.py has changed")
}

func TestAMissingPythonFileIsNoKey(t *testing.T) {
	const missing = ": last.py: there is no such file"
	for key, want := range map[string]string{
		"credit=last.py":                    "credit" + missing,
		"search={path: last.py}":            "search" + missing,
		"value=last.py":                     "value" + missing,
		"context=[append_only, last.py]":    "context[1]" + missing,
		"mix=[{name: a, context: last.py}]": "mix[0].context" + missing,
		"env={kind: python, path: sys}":     "env: sys: this module has no Python file",
	} {
		code, printed := inRooms(t, "run", newDir(t), key)
		require.Contains(t, printed, "job.yaml: "+want)
		require.Equal(t, cmd.ExitRefused, code)
	}
}

// Both scorers see the same first moves, so only their values can lead a search to other rollouts.
func TestScoringSteersBestFirstAndPUCT(t *testing.T) {
	file := scoringFile(t, "def value(nodes, likes):\n    return [10 * n.messages[1]['content'].endswith(likes) for n in nodes]\n")
	for _, search := range []string{"{kind: best-first, rank: estimate}", "{kind: puct, step: 1, simulations: 128}"} {
		for _, likes := range []string{"up", "down"} {
			rows := roomRows(t, newDir(t), "search="+search, "credit=td", "value={path: "+file+", args: {likes: "+likes+"}}")
			liked := 0
			for _, s := range rows {
				if roomMoves(s)[0] == likes[0] {
					liked++
				}
			}
			require.Greater(t, 2*liked, len(rows), "%s likes %s", search, likes)
		}
	}
}
