package doctor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/batch/readback"
	"focus/internal/batch/trial"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// problemsAsTextFile pins why a stored template does not play with `tools: text`.
const problemsAsTextFile = "testdata/problems-as-text.txt"

func withTools(tools render.Tools) doctor.Options {
	return doctor.Options{Render: render.Options{Tools: tools, Date: "2026-01-31"}}
}

// atStart returns what a job finds in a chat template. starts is false if it is refused, or warned of its answers.
func atStart(t *testing.T, template string, o render.Options, tools ...rollout.ToolSchema) (problem string, starts bool) {
	t.Helper()
	chat, err := render.LoadFS(folder(t, template), o)
	require.NoError(t, err)
	m, err := readback.Model{Can: chat.Abilities(), Tools: tools}.With(nil)
	if err != nil || m.Check() != nil {
		return "", false
	}
	if _, err := chat.Prepare([]rollout.Message{rollout.User("Hello.")}, tools); err != nil {
		return "", false
	}
	problem = trial.Check(t.Context(), chat, m.Parser, tools)
	require.Zero(t, chat.Rewrites(), "the made-up conversations are none of the run")
	return problem, true
}

func TestTemplatesThatOpenTheReasoningPlayWithToolsAsText(t *testing.T) {
	for _, name := range []string{"olmo3_think", "olmo3_think_v2", "olmo3_think_v3", "nemotron_3_nano"} {
		t.Run(name, func(t *testing.T) {
			template, o := published(t, name+".jinja"), withTools(render.ToolsAsText)
			r := examine(t, template, o)
			assert.True(t, r.Plays(), r.FirstProblem())
			problem, starts := atStart(t, template, o.Render, policy.LookUp)
			assert.True(t, starts)
			assert.Empty(t, problem)
		})
	}
}

func TestGemmaKeepsItsOpenerAfterAFold(t *testing.T) {
	template, o := published(t, "gemma4_v10.jinja"), withTools(render.ToolsByTemplate)
	for _, thinks := range []bool{false, true} {
		o.Render.Kwargs = map[string]any{"enable_thinking": thinks}
		r := examine(t, template, o)
		assert.True(t, r.Plays(), r.FirstProblem())
	}
}

// Each stored template is played with `tools: text`. A job names exactly the failures of the doctor.
func TestStoredTemplatesWithToolsAsText(t *testing.T) {
	slowtest.Mark(t)
	files, err := filepath.Glob(filepath.Join(goldens.Path(t, "chat", "templates"), "*.jinja"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	var lines []string
	for _, file := range files {
		template, o := textOf(t, file), withTools(render.ToolsAsText)
		r := examine(t, template, o)
		if !r.Plays() {
			lines = append(lines, fmt.Sprintf("%s: %.160s\n", modelName(file), r.FirstProblem()))
		}
		if problem, starts := atStart(t, template, o.Render, policy.LookUp); starts {
			assert.Equal(t, r.Plays(), problem == "", "%s: the job finds %q, and the doctor %q", file, problem, r.FirstProblem())
		}
		problem, _ := atStart(t, template, withTools("").Render)
		assert.Empty(t, problem, "%s, in a job without tools", file)
	}
	slices.Sort(lines)
	if *update {
		require.NoError(t, os.WriteFile(problemsAsTextFile, []byte(strings.Join(lines, "")), 0o644))
	}
	assert.Equal(t, textOf(t, problemsAsTextFile), strings.Join(lines, ""))
}
