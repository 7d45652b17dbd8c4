package jobs

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/sandbox/sandboxtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// agentScript plays a task through a real program, and remembers what it sampled. The task is solved
// if main.txt is there, and sub.txt too where the program has subagents.
type agentScript struct {
	name string
	// shell and key are the tool for commands and its argument.
	shell, key string
	// delegate returns the calls that start a subagent and wait for it.
	delegate func(prompt string) []string
	// summarize is a part of the program's request for a summary. The script fills the window until it comes.
	summarize string
	window    int
	// namesAgent says that a reply has the random id of a subagent, which a replay cannot use.
	namesAgent bool

	mu sync.Mutex
	// sampled has the prompt and the reply of each turn.
	sampled []string
	// turns counts those of the main agent, without folds.
	turns int
}

func hermesCall(name, arguments string) string {
	return fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>", name, arguments)
}

func (s *agentScript) run(command string) string {
	return hermesCall(s.shell, fmt.Sprintf(`{ %q:%q, "description": "d" }`, s.key, command))
}

func (s *agentScript) reply(prompt string) string {
	switch {
	case s.summarize != "" && strings.Contains(prompt, s.summarize):
		return "<summary>NOTES-OF-THE-WORK</summary>"
	case !strings.Contains(prompt, "MAIN-TASK") && !strings.Contains(prompt, "NOTES-OF-THE-WORK"):
		if strings.Contains(prompt, "> sub.txt") {
			return "The helper is done."
		}
		return s.run("echo café > sub.txt")
	case strings.Contains(prompt, "> main.txt"):
		return "All is done."
	case s.delegate == nil || strings.Contains(prompt, "NOTES-OF-THE-WORK"):
		return "I write it. \n" + s.run("echo café > main.txt && sleep 1 && git checkout -b fix && git add main.txt && git commit -m fix")
	}
	if calls, n := s.delegate(prompt), strings.Count(prompt, "I delegate."); n < len(calls) {
		return "I delegate.\n" + calls[n]
	}
	return s.run("seq 1000 2500") + "\n" + s.run("seq 3000 3500")
}

func (s *agentScript) generate(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	prompt := c.Text()
	reply := s.reply(prompt)
	ids := append(scripted.Encode(fmt.Sprintf("<think>\nTurn %d.\n</think>\n\n%s", c.N, reply)), scripted.IMEnd)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.Contains(reply, "<summary>") && !strings.Contains(reply, "sub.txt") && reply != "The helper is done." {
		s.turns++
	}
	s.sampled = append(s.sampled, fmt.Sprint(c.Prompt.Tokens.Slice(), ids))
	return ids, nil
}

func TestKnownAgents(t *testing.T) {
	if os.Getenv("FOCUS_AGENTS") == "" {
		t.Skip("set FOCUS_AGENTS=1, with claude, codex, opencode and pi in the PATH")
	}
	sandboxtest.Need(t)
	for _, s := range []*agentScript{
		{
			name: "claude-code", shell: "Bash", key: "command", window: 140000, summarize: "create a detailed summary of the conversation",
			delegate: func(string) []string {
				return []string{hermesCall("Agent", `{"description": "d", "prompt": "Help.", "subagent_type": "general-purpose", "run_in_background": false}`)}
			},
		},
		{
			name: "codex", shell: "exec_command", key: "cmd", window: 80000, summarize: "CONTEXT CHECKPOINT COMPACTION", namesAgent: true,
			delegate: func(prompt string) []string {
				_, id, _ := strings.Cut(regexp.MustCompile(`"agent_id":"[0-9a-f-]+"`).FindString(prompt), ":")
				return []string{hermesCall("multi_agent_v1__spawn_agent", `{"message": "Help."}`), hermesCall("multi_agent_v1__wait_agent", `{"targets": [`+id+`]}`)}
			},
		},
		{name: "codex", shell: "exec_command", key: "cmd", window: 80000, summarize: "CONTEXT CHECKPOINT COMPACTION", delegate: func(string) []string { return nil }},
		{name: "opencode", shell: "bash", key: "command", window: 100000},
		{name: "pi", shell: "bash", key: "command", window: 30000},
	} {
		t.Run(s.name, s.test)
	}
}

// play plays the task, and two branches at its last turn. It returns the run and its summary.
func (s *agentScript) play(t *testing.T, tasks string) (dir, summary string) {
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "scripted", "", func(none) (policy.Policy, error) { return scripted.NewWindow(s.generate, s.window), nil })
	text := fmt.Sprintf("tasks: %s\nenv: terminal\nplayer: {kind: program, agent: %s}\npolicy: {kind: scripted}\nreward: names\nsearch: {kind: rewind, size: 1, branches: 2, solved_above: 1}\n", tasks, s.name)
	cmd.RegisterReward(r, "names", "", func(none) (reward.Reward, error) {
		return naming(func() int { s.mu.Lock(); defer s.mu.Unlock(); return s.turns - 1 }), nil
	})
	var out, errs bytes.Buffer
	dir = newDir(t)
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"run", "--quiet", "--out", dir, jobFile(t, text)}, &out, &errs), "%s%s", &out, &errs)
	t.Log(&out, &errs)
	return dir, out.String()
}

func (s *agentScript) test(t *testing.T) {
	test := "git show fix:main.txt | grep café"
	wantAgents := 1
	wantFolds := 0
	if s.delegate != nil {
		wantFolds = 1
		if len(s.delegate("")) > 0 {
			test, wantAgents = test+" && grep café sub.txt", 2
		}
	}
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(tasks, fmt.Appendf(nil, `{"prompt": "- MAIN-TASK: write the files.", "setup": %q, "test": %q}`, gitSetUp, test), 0o600))
	rollouts, branches := 3, "2 reproduced their parent"
	if s.namesAgent {
		rollouts, branches = 1, "2 did not, and were dropped"
	}
	dir, summary := s.play(t, tasks)
	require.Contains(t, summary, branches)

	run, err := dataset.Read(dir)
	require.NoError(t, err)
	var trained []string
	agents := map[string]bool{}
	folds := 0
	rows := 0
	for row, err := range run.Samples() {
		require.NoError(t, err)
		t.Logf("agent %q, %s: %d turns, %d tokens", row.Agent, row.Kind, len(row.Info.Turns), row.Len())
		if s.namesAgent && row.StopReason == rollout.StopFailed {
			assert.Nil(t, row.Reward)
			continue
		}
		assert.Equal(t, rollout.StopAnswered, row.StopReason)
		require.NotNil(t, row.Reward)
		assert.EqualValues(t, 1, *row.Reward)
		agents[row.Agent], rows = true, rows+1
		if row.Kind == dataset.KindFold {
			folds++
		}
		for _, turn := range row.Info.Turns {
			if !slices.Contains(row.LossMask[turn.At:turn.At+turn.N], 0) {
				trained = append(trained, fmt.Sprint(row.TokenIDs[:turn.At], row.TokenIDs[turn.At:turn.At+turn.N]))
			}
		}
	}
	slices.Sort(trained)
	slices.Sort(s.sampled)
	assert.True(t, slices.Equal(s.sampled, trained), "each of %d turns trains once, behind the prompt that it was sampled with; %d train", len(s.sampled), len(trained))
	assert.Len(t, agents, wantAgents)
	assert.Equal(t, rollouts*wantFolds, folds)
	assert.Equal(t, rollouts*(wantAgents+2*wantFolds), rows, "a row for each agent, and two more for a compaction")
}
