package jobs

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	"focus/cmd/internal/cli/view"
	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

const askingManager = `
Q = {"role": "user", "content": "QUESTION"}

class Game:
    def reset(self):
        self.turn = 0
        return "task"
    def step(self, reply):
        self.turn += 1
        return f"result{self.turn}", 0, self.turn == 8

def drop(c):
    return c.seed + c.last_turns(1) if c.turn == 7 else None

async def compact(c):
    if c.turn == 5:
        await c.ask([Q])
    asked = {2: c.messages[:-1] + [Q], 3: c.messages + [Q], 6: [{"role": "system", "content": "Be brief."}, Q]}
    await c.ask(asked.get(c.turn, [Q]), train=c.turn != 4)
    return [{"role": "user", "content": f"notes{c.turn}"}]
`

func TestTheViewerTakesNoQuestionForAReplacedMessage(t *testing.T) {
	withPythonManagers(t)
	require.NoError(t, os.WriteFile("asks.py", []byte(askingManager), 0o600))
	model := scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.Prompt.Exact {
			return scripted.Encode("ly<|im_end|>"), nil
		}
		return scripted.Encode("reply<|im_end|>"), nil
	})
	j := cmd.Job{Agent: agent.Config{Policy: model, MaxSteps: 99}, Log: io.Discard, Keys: `
tasks: {count: 1}
env: asks.py
warnings: {task-lost: ignore}
python: {workers: 1}
search: {kind: group, size: 1}
context: [{kind: segments, tokens: 3}, {path: asks.py, name: drop}, asks.py]`}
	_, err := j.Run(t.Context(), "run")
	require.NoError(t, err)
	want := []string{"replaced messages task"}
	for turn := range 5 {
		want = append(want, fmt.Sprintf("replaced messages notes%d reply result%d", turn, turn+1))
	}
	want = append(want, "request for the notes QUESTION") // no row has the context that the last fold has replaced
	run, err := dataset.Read("run")
	require.NoError(t, err)
	row := samplesIn(t, "run")[0]
	panels, tags := regexp.MustCompile(`(?s)<div class="both">.*?</div>`), regexp.MustCompile(`<[^>]*>`)
	for _, tok := range []view.Tokenizer{nil, viewtest.Letters{}} {
		pages, err := view.New(view.Config{Runs: []string{"run"}, Tokenizer: func(string) view.Tokenizer { return tok }})
		require.NoError(t, err)
		t.Cleanup(pages.Close)
		var page *httptest.ResponseRecorder
		slowtest.WaitUntil(t, "the run is indexed", func() bool {
			page = httptest.NewRecorder()
			pages.ServeHTTP(page, httptest.NewRequest(http.MethodGet, fmt.Sprintf("http://localhost/%.4s/rollout/%s", run.Manifest.RunID, row.RolloutID), nil))
			return page.Code == http.StatusOK
		})
		var got []string
		for _, panel := range panels.FindAllString(page.Body.String(), -1) {
			got = append(got, strings.Join(strings.Fields(tags.ReplaceAllString(panel, " ")), " "))
		}
		assert.Equal(t, want, got)
		assert.Equal(t, 9, strings.Count(page.Body.String(), "QUESTION"), "each question is shown once")
	}
}
