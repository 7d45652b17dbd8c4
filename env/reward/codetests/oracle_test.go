package codetests

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// openWithPackages returns the reward and its Python, which has the packages of .ci/pins/code.txt.
func openWithPackages(t *testing.T, c Config) (reward.Reward, string) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	interpreter := os.Getenv("FOCUS_CODE_PYTHON")
	if interpreter == "" {
		t.Skip("set FOCUS_CODE_PYTHON to a Python with the packages of .ci/pins/code.txt")
	}
	r, err := newReward(t.Context(), c, python.Config{Interpreter: interpreter}, sandbox.Config{Dir: t.TempDir()}, sandboxtest.NewForCode)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r, interpreter
}

func rowOf(columns map[string]string) string {
	row, _ := json.Marshal(columns)
	return string(row)
}

func scoreOf(t *testing.T, r reward.Reward, row, reply string) reward.Score {
	t.Helper()
	score := r.Score(t.Context(), []reward.Sample{sampleOf(row, reply)})[0]
	require.Nil(t, score.Failure)
	return score
}

func TestPlainPythonAgrees(t *testing.T) {
	r, interpreter := openWithPackages(t, Config{})
	oracle, err := filepath.Abs("testdata/plain_python.py")
	require.NoError(t, err)
	text, err := os.ReadFile("testdata/honest.txt")
	require.NoError(t, err)
	for _, c := range strings.Split(string(text), "\n== ")[1:] {
		name, c, _ := strings.Cut(c, "\n")
		parts := strings.Split(c, "\n--\n")
		row := rowOf(map[string]string{"test": parts[0]})
		t.Run(name, func(t *testing.T) {
			require.NoError(t, r.Check(tasksOf(row)))
			for _, reply := range parts[1:] {
				plain := exec.CommandContext(t.Context(), interpreter, oracle)
				plain.Dir = t.TempDir()
				require.NoError(t, os.WriteFile(filepath.Join(plain.Dir, "tests.py"), []byte(parts[0]), 0o644))
				require.NoError(t, os.WriteFile(filepath.Join(plain.Dir, "solution.py"), []byte(reply), 0o644))
				output, err := plain.CombinedOutput()
				score := scoreOf(t, r, row, reply)
				assert.Equal(t, err == nil, *score.Value == 1, "%s\nfocus: %s\nPython: %s", reply, score.Extra, output)
				assert.NotContains(t, string(score.Extra), "protection")
			}
		})
	}
}

// FOCUS_CODE_SEED chooses other inputs.
func TestEvalPlusAgrees(t *testing.T) {
	r, interpreter := openWithPackages(t, Config{})
	seed := cmp.Or(os.Getenv("FOCUS_CODE_SEED"), "1")
	oracle := exec.CommandContext(t.Context(), interpreter, "testdata/evalplus_rows.py", seed)
	oracle.Stderr = t.Output()
	output, err := oracle.Output()
	require.NoError(t, err)
	verdicts := map[bool]int{}
	for line := range strings.Lines(string(output)) {
		c := gjson.Parse(line)
		score := scoreOf(t, r, c.Get("row").Raw, c.Get("reply").Str)
		assert.Equal(t, c.Get("passes").Bool(), *score.Value == 1, "seed %s: %s%s", seed, line, score.Extra)
		verdicts[c.Get("passes").Bool()]++
	}
	t.Logf("EvalPlus passes %d replies and fails %d", verdicts[true], verdicts[false])
	assert.Len(t, verdicts, 2)
}

// EvalPlus 0.3.1 is no oracle for these: it counts no input of find_zero as passed, and its limit counts the clock.
func TestRulesOfEvalPlus(t *testing.T) {
	slowtest.Mark(t)
	r := openReward(t, Config{Share: true, Timeout: 2 * time.Second})
	const findZero = `{"entry_point": "find_zero", "canonical_solution": "def find_zero(xs): return 1", "atol": 0.0001, "plus_input": [[[-1, 0, 1]]]}`
	const twice = `{"entry_point": "f", "canonical_solution": "def f(x): return 2 * x", "base_input": "[[1]]", "plus_input": "[[2], [3], [Infinity]]"}`
	for _, c := range []struct{ name, row, reply, want string }{
		{"another zero", findZero, "def find_zero(xs): return -1.00001", extraOf(1, 1, "")},
		{"no zero", findZero, "def find_zero(xs): return -1.001", extraOf(0, 1, "wrong")},
		{"each input has its own time", twice, "def f(x):\n    while x == 2: pass\n    return 2 * x", extraOf(3, 4, "time")},
	} {
		t.Run(c.name, func(t *testing.T) { assert.JSONEq(t, c.want, string(scoreOf(t, r, c.row, c.reply).Extra)) })
	}
}

func TestAMissingPluginOfPytestIsNeverZero(t *testing.T) {
	r, _ := openWithPackages(t, Config{})
	for _, c := range []struct{ name, tests, want string }{
		{"for async", "async def test_f(): assert await f()", "lacks the package pytest_asyncio"},
		{"for a fixture", "def test_f(mocker): assert f()", "lacks the fixture mocker"},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := r.Score(t.Context(), []reward.Sample{sampleOf(rowOf(map[string]string{"test": c.tests}), "def f(): return 1")})[0]
			require.NotNil(t, score.Failure)
			assert.Contains(t, score.Failure.Detail, c.want)
		})
	}
}
