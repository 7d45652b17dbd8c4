package jobs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// asksJudge saves the answer of a judge before each command. So a branch has the files of its parent only if it gets
// the same answers.
const asksJudge = `    api.request("POST", "/v1/embeddings", '{"model": "judge"}', {"x-api-key": os.environ["OPENAI_API_KEY"]})
    verdict = api.getresponse().read()
    assert b"verdict" in verdict and "sk-of-the" + "-judge" not in verdict.decode() + str(os.environ)
    open("verdicts", "ab").write(verdict)
    code, output = `

func TestProgramBranchesGetTheAnswersOfOtherModels(t *testing.T) {
	var asked atomic.Int64
	judge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "Bearer sk-of-the-judge", r.Header.Get("Authorization"))
		_, _ = fmt.Fprintf(w, `{"verdict": %d, "for": %q}`, asked.Add(1), r.Header.Get("Authorization"))
	}))
	defer judge.Close()
	t.Setenv("JUDGE_KEY", "sk-of-the-judge")
	script := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(script, []byte(strings.Replace(plainAgent, "    code, output = ", asksJudge, 1)), 0o644))
	player := fmt.Sprintf("player: {kind: program, command: [python, %q], models: {judge: {kind: openai, url: %q, api_key_env: JUDGE_KEY}}}", script, judge.URL)
	d := newDiary(t, rewindKeys+"run: {concurrency: 1}, "+player, "true", "true")
	out := newDir(t)

	// The first life stops in the parent, and the second one in the first branch.
	for _, d.stopAt = range []int{3, 6} {
		sum, _ := d.run(out)
		require.True(t, sum.Stopped)
	}
	d.stopAt = 0
	d.keys = strings.Replace(d.keys, "kind: openai,", "kind: openai, connections: 3,", 1)
	sum, err := d.run(out)
	require.NoError(t, err)
	require.Len(t, d.check(out)["0"], 3)
	require.Equal(t, 2, sum.Gateway["reproduced"])
	require.EqualValues(t, 3+2*1, asked.Load(), "the parent asks three times, and each branch once after its point")
	require.Equal(t, 5, sum.Gateway["models.judge"])
}
