package jobs

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/cli/evaluate"
	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// threeSteps earns 1, 2 and 3.
const threeSteps = `"", float(self.n), self.n == 3`

// lotSearch returns the flag for a search in which 16 rollouts draw a lot after their first turn.
func lotSearch(t *testing.T, chance string) string {
	return "--set=search={path: " + textFile(t, "lots.py", `async def search(t):
    paths = await t.expand([t.root] * 16, steps=1)
    for path in await t.expand([path[-1] for path in paths], chance=`+chance+`):
        assert path[-1].stopped == (len(path) == 1)
`) + "}"
}

func rowsOfRun(t *testing.T, dir string) (rows []*dataset.Sample) {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for row, err := range run.Samples() {
		require.NoError(t, err)
		rows = append(rows, row)
	}
	return rows
}

func TestARowKeepsItsRewardAndAMeanCountsASurvivorForTheStopped(t *testing.T) {
	judge := "--set=reward=" + textFile(t, "judge.py", "def score(response):\n    return 2.0\n")
	for name, c := range map[string]struct {
		flag                        string
		stopped, survivor, estimate float64
	}{
		"rewards of turns":  {"--set=credit=rloo", 1, 6, 1 + 5/0.25},
		"a reward of a job": {judge, 0, 2, 2 / 0.25},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := newDir(t)
			sum := ran(t, walkingJob(t, threeSteps, ""), lotSearch(t, "0.25"), c.flag, "--set=warnings.env-reward-unused=ignore", "--out", out)
			stopped := sum.Stops[rollout.StopLot]
			require.True(t, stopped > 0 && stopped < 16, stopped)
			for _, row := range rowsOfRun(t, out) {
				want := []float64{c.survivor, c.survivor, c.estimate}
				if row.StopReason == rollout.StopLot {
					want = []float64{c.stopped, c.stopped, c.stopped}
				}
				assert.Equal(t, want, []float64{*row.Reward, *row.Return, *row.Info.EstimatedReward})
			}
			total := float64(stopped)*c.stopped + float64(16-stopped)*c.estimate
			assert.InDelta(t, total, sum.Reward, 1e-9)
			assert.InDelta(t, total/16, storedSummary(t, out).MeanReward, 1e-9)
			_, drawn, _ := focus(t, "inspect", out, "--tree", string(rowsOfRun(t, out)[0].TreeID))
			assert.Contains(t, drawn, fmt.Sprintf("mean reward %.3g;", total/16))
			assert.Empty(t, textsOfCode(sum, notice.GradientBiased))
		})
	}
}

func TestASuccessCountsForThePathsThatWereStopped(t *testing.T) {
	t.Parallel()
	// Each rollout that ends wins. The first turn of a stopped one has earned 1, which is no success.
	file, out := walkingJob(t, threeSteps, ""), newDir(t)
	sum := ran(t, file, lotSearch(t, "0.25"), "--out", out)
	survivors := 16 - sum.Stops[rollout.StopLot]
	assert.Equal(t, tally.Successes{Above: 0.5, Scored: 16, Count: survivors, ForStopped: float64(3 * survivors)}, sum.Successes)
	want := min(16, 4*survivors)
	require.Greater(t, want, survivors)
	assert.Equal(t, want, storedSummary(t, out).Successes)

	for says, args := range map[string][]string{
		fmt.Sprintf("above 0.5: %d of 16 scored", want):        {"inspect", out},
		fmt.Sprintf("above 0.5 in %d", want):                   {"tail", out},
		fmt.Sprintf("%.3f       -", float64(want)/16):          {"inspect", out, "--tasks"},
		fmt.Sprintf("#0  V %.3g ", 1+20*float64(survivors)/16): {"inspect", out, "--tree", string(rowsOfRun(t, out)[0].TreeID)},
		fmt.Sprintf("above 0.5 in %d of 16 rollouts", want):    {"run", file, lotSearch(t, "0.25"), "--out", newDir(t)},
	} {
		_, printed, errs := focus(t, args...)
		assert.Contains(t, printed+errs, says, args)
	}
}

func TestTheBranchesOfASurvivorShareItsStoppedPaths(t *testing.T) {
	t.Parallel()
	search := textFile(t, "forks.py", `async def search(t):
    paths = await t.expand([t.root] * 16, steps=1)
    paths = await t.expand([path[-1] for path in paths], steps=1, chance=0.5)
    await t.expand([path[-1] for path in paths if not path[-1].stopped] * 4)
`)
	sum := ran(t, walkingJob(t, `"", float(self.n == 3), self.n == 3`, ""), "--set=search={path: "+search+"}", "--out", newDir(t))
	survivors := 16 - sum.Stops[rollout.StopLot]
	require.Positive(t, survivors)
	// Each survivor makes four successes, and stands for one stopped path.
	assert.InDelta(t, 5*survivors, sum.Successes.Sum(), 1e-9)
	assert.InDelta(t, 5*survivors, sum.Reward, 1e-9)
}

func TestAnEvaluationKeepsASearchWithLots(t *testing.T) {
	t.Parallel()
	out := newDir(t)
	file := walkingJob(t, threeSteps, "credit: rloo")
	code, printed, errs := focus(t, "eval", file, lotSearch(t, "0.25"), "--keep-search", "--json", "--out", out)
	require.Equal(t, cmd.ExitDone, code, errs)
	var report evaluate.Report
	require.NoError(t, json.Unmarshal([]byte(printed), &report))
	// Each rollout earns 1 in its first turn, and a survivor 5 more.
	want := 1.0
	for _, row := range rowsOfRun(t, out) {
		if row.StopReason != rollout.StopLot {
			want += 5 / 0.25 / 16
		}
	}
	require.Greater(t, want, 1.0)
	assert.InDelta(t, want, *report.Results[0].MeanReward, 1e-9)
	assert.InDelta(t, min(1, (want-1)/5), report.Results[0].Success.Value, 1e-9, "each survivor wins for four paths")
	assert.Empty(t, report.Results[0].PassAt)
}

func TestAJobRefusesALotThatCannotBeRight(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ chance, credit, want string }{
		{"0.5", "grpo", "this estimator cannot make up for them"},
		{"0", "rloo", "chance is 0, and must be a number above 0"},
		{"0.5, apart=True", "rloo", "it takes no `apart`"},
	} {
		code, _, errs := focus(t, "run", walkingJob(t, threeSteps, "credit: "+c.credit), lotSearch(t, c.chance), "--out", newDir(t))
		assert.Equal(t, cmd.ExitRefused, code, errs)
		assert.Contains(t, errs, c.want)
	}
}
