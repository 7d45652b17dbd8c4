package mathverify

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/testkit/goldens"
	"focus/rollout"
)

func interpreter(t *testing.T) string {
	path := os.Getenv("FOCUS_WORLDS_PYTHON")
	if path == "" {
		t.Skip("set FOCUS_WORLDS_PYTHON to a Python that has math-verify")
	}
	return path
}

func open(t *testing.T, limit time.Duration) reward.Reward {
	host := python.New(python.Config{Interpreter: interpreter(t), Workers: 1, Limit: limit})
	t.Cleanup(func() { assert.NoError(t, host.Close()) })
	r, err := New(t.Context(), host)
	require.NoError(t, err)
	require.True(t, r.NoMistakeTurn)
	return r
}

func score(t *testing.T, r reward.Reward, reply string, truth any) reward.Score {
	raw, err := json.Marshal(truth)
	require.NoError(t, err)
	said := rollout.Message{Role: rollout.RoleAssistant, Content: reply, Reasoning: `\boxed{99}`}
	return r.Score(t.Context(), []reward.Sample{{Task: rollout.Task{Truth: raw}, Completion: []rollout.Message{said}}})[0]
}

func right(t *testing.T, r reward.Reward, reply string, truth any) bool {
	got := score(t, r, reply, truth)
	require.Nil(t, got.Failure, reply)
	return *got.Value == 1
}

type problem struct {
	Answer, Solution string
	Response         []string
	Score            []bool
}

func problems(t *testing.T, name string) []problem {
	file, err := os.Open(goldens.Path(t, "tasks", name+".jsonl.gz"))
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	text, err := gzip.NewReader(file)
	require.NoError(t, err)
	var all []problem
	for lines := json.NewDecoder(text); lines.More(); {
		var p problem
		require.NoError(t, lines.Decode(&p))
		all = append(all, p)
	}
	return all
}

func TestGoldenScoresOfQwensGrader(t *testing.T) {
	r := open(t, time.Minute)
	same := 0
	all := 0
	for _, p := range problems(t, "math_cot") {
		for i, reply := range p.Response {
			all++
			if right(t, r, reply, p.Answer) == p.Score[i] {
				same++
			}
		}
	}
	t.Logf("%d of %d scores agree", same, all)
	require.Equal(t, 800, all)
	require.GreaterOrEqual(t, same, 792)
}

func TestGoldenSolutionsOfMATH500(t *testing.T) {
	r, all := open(t, time.Minute), problems(t, "math500")
	require.Len(t, all, 500)
	for _, p := range all {
		assert.True(t, right(t, r, p.Solution, p.Answer), p.Answer)
	}
}

func TestFormsOfTheTruth(t *testing.T) {
	r := open(t, time.Minute)
	for _, c := range []struct {
		reply string
		truth any
		right bool
	}{
		{`\boxed{\sqrt{12}}`, `2\sqrt{3}`, true},
		{`\boxed{2}`, `2\sqrt{3}`, false},
		{`\boxed{4y^7}`, `4x^3`, false},
		{`\boxed{1+x}`, `$x+1$`, true},
		{`\boxed{10^{-7}}`, 1e-7, true},
		{"It is 18.", "9 * 2 = 18\n#### 18", true},
		{"It is 18.", `Twice 9 is $\boxed{18}$.`, true},
		{"It is 9.", "9 (plums)", true},
		{"It is 0.", []int{1, 0}, true},
		{"", 99, false},
	} {
		assert.Equal(t, c.right, right(t, r, c.reply, c.truth), "%q for %v", c.reply, c.truth)
	}
	assert.Equal(t, reward.CauseNoTruth, score(t, r, "1", nil).Failure.Cause)
	assert.ErrorContains(t, r.Check([]rollout.Task{{Origin: "tasks.jsonl:7"}}), "tasks.jsonl:7: the row has no correct answer")
}

func TestAnEndlessComparisonIsTheFaultOfTheReply(t *testing.T) {
	got := score(t, open(t, time.Second), `\boxed{9^{9^{9^{9}}}}`, 1)
	require.Nil(t, got.Failure)
	assert.Equal(t, new(0.0), got.Value)
	assert.Contains(t, string(got.Extra), reward.CauseTimeLimit)
}

func TestAMissingPackageIsRefused(t *testing.T) {
	empty := t.TempDir()
	require.NoError(t, exec.Command(interpreter(t), "-m", "venv", "--without-pip", empty).Run())
	host := python.New(python.Config{Interpreter: filepath.Join(empty, "bin", "python"), Workers: 1})
	_, err := New(t.Context(), host)
	assert.ErrorContains(t, err, "pip install math-verify")
	assert.NoError(t, host.Close())
}
