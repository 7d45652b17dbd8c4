package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/countdown"
	"focus/env/python"
	"focus/env/reply"
	"focus/env/reward"
	"focus/env/reward/codetests"
	"focus/env/terminal"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// wrapper is an environment that only passes everything on.
type wrapper struct{ env.Env }

// withWrappers adds wrappers of terminal and tests, as a user would write them.
func withWrappers() *cmd.Registry {
	r := cmd.Builtin()
	cmd.RegisterSandboxEnv(r, "shell", "", func(c terminal.Config, j terminal.Job) (env.Env, error) {
		e, err := terminal.New(c, j)
		return wrapper{e}, err
	})
	cmd.RegisterSandboxReward(r, "graded", "", func(ctx context.Context, c codetests.Config, py python.Config, s codetests.Sandbox) (reward.Reward, error) {
		graded, err := codetests.New(ctx, c, py, s)
		graded.Name = "graded"
		return graded, err
	})
	return r
}

// seePlayerConfig adds the player "seeing", which is the agent loop, and returns what it will be built with.
func seePlayerConfig(r *cmd.Registry) *agent.Config {
	seen := &agent.Config{}
	cmd.RegisterPlayer(r, "seeing", "", func(_ none, c agent.Config) (cmd.Player, error) {
		*seen = c
		a, err := agent.New(c)
		return loopPlayer{a}, err
	})
	return seen
}

type loopPlayer struct{ *agent.Agent }

func (loopPlayer) Abilities() cmd.PlayerAbilities { return cmd.PlayerAbilities{} }

func rowsFile(t *testing.T, rows string) string {
	path := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(rows), 0o600))
	return path
}

// openJob opens a job whose policy always says the same, and closes it when the test ends.
func openJob(t *testing.T, r *cmd.Registry, says, keys string) (live *job.Live, notices string, err error) {
	cmd.RegisterPolicy(r, "says", "", func(none) (policy.Policy, error) { return scripted.New(scripted.Say(says)), nil })
	plan, err := job.Parse(r, "job", []byte("{policy: says, "+keys+"}"), nil)
	if err != nil {
		return nil, "", err
	}
	var printed bytes.Buffer
	plan.Notice = &printed
	live, err = plan.Open(t.Context())
	if err == nil {
		t.Cleanup(func() { require.NoError(t, live.Close()) })
	}
	return live, printed.String(), err
}

func runWith(t *testing.T, r *cmd.Registry, args ...string) (code int, printed string) {
	var out bytes.Buffer
	code = cmd.Run(t.Context(), r, args, &out, &out)
	return code, out.String()
}

// A limit that nobody sets stays 0, because a user's player may have a default of its own.
func TestOwnKindsSetTheDefaultLimits(t *testing.T) {
	for _, c := range []struct {
		name, keys    string
		steps, tokens int
	}{
		{"no kind has a default", "env: calculator", 0, 0},
		{"the environment has one", "env: long", 30, 0},
		{"a reward has one", "env: long, reward: [env, {kind: essay, as: essay}]", 30, 2000},
		{"the job sets its own", "env: long, reward: essay, agent: {max_steps: 3, max_tokens: 7}", 3, 7},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := withOwnKinds()
			seen := seePlayerConfig(r)
			_, _, err := openJob(t, r, "7", "tasks: {count: 1}, player: seeing, "+c.keys)
			require.NoError(t, err)
			require.Equal(t, c.steps, seen.MaxSteps)
			require.Equal(t, c.tokens, seen.MaxTokens)
		})
	}
}

func TestOwnKindsSayWhetherTheyNameMistakes(t *testing.T) {
	r := cmd.Builtin()
	for kind, silent := range map[string]bool{"silent": true, "plain": false} {
		cmd.RegisterEnv(r, kind, "", func(none) (env.Env, error) {
			e, err := countdown.New(countdown.Config{})
			return stating{e, func(can *env.Abilities) { can.NoMistakeTurn = can.NoMistakeTurn || silent }}, err
		})
		cmd.RegisterReward(r, kind, "", func(none) (reward.Reward, error) {
			own := reward.Env()
			own.NoMistakeTurn = silent
			return own, nil
		})
	}
	for _, c := range []struct {
		name, keys string
		refused    bool
	}{
		{"an environment that never names one", "env: silent", true},
		{"a wrapper of countdown that says nothing", "env: plain", false},
		{"a reward that never names one", "env: countdown, reward: silent", true},
		{"a reward that says nothing", "env: countdown, reward: plain", false},
		{"a reward of focus", "env: countdown, reward: env", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, _, err := openJob(t, r, "7", "tasks: {count: 1}, search: rewind, "+c.keys)
			if c.refused {
				require.ErrorContains(t, err, "nothing in this job can name one")
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestOwnKindsCheckTheirSolutions(t *testing.T) {
	check := func(_ context.Context, task rollout.Task) (bool, error) {
		if task.ID == "wrong" {
			return true, errors.New("its solution gets 0")
		}
		return task.ID == "right", nil
	}
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "solved", "", func(none) (env.Env, error) {
		return stating{reply.Env{}, func(can *env.Abilities) { can.CheckSolution = check }}, nil
	})
	cmd.RegisterReward(r, "solved", "", func(none) (reward.Reward, error) {
		own := reward.Env()
		own.CheckSolution = check
		return own, nil
	})
	tasks := rowsFile(t, `{"id": "right", "prompt": "a"}`+"\n"+`{"id": "wrong", "prompt": "b"}`+"\n"+`{"id": "open", "prompt": "c"}`)
	for _, keys := range []string{"env: solved, reward: env", "reward: solved"} {
		t.Run(keys, func(t *testing.T) {
			code, printed := runWith(t, r, "tasks", "--check", jobFile(t, fmt.Sprintf("{tasks: %q, policy: tinylm, %s}", tasks, keys)))
			require.NotEqual(t, cmd.ExitDone, code)
			require.Contains(t, printed, "its solution gets 0")
			require.Contains(t, printed, "1 tasks have no reference solution")
		})
	}
}

func TestOwnRewardReadsRowsAsCode(t *testing.T) {
	r := cmd.Builtin()
	cmd.RegisterReward(r, "code", "", func(none) (reward.Reward, error) {
		own := reward.Env()
		own.CodeTasks = true
		return own, nil
	})
	tasks := rowsFile(t, `{"text": "Add one.", "test_list": ["assert f(1) == 2"]}`)
	for _, kind := range []string{"code", "tests"} {
		t.Run(kind, func(t *testing.T) {
			code, printed := runWith(t, r, "tasks", jobFile(t, fmt.Sprintf("{tasks: %q, policy: tinylm, reward: %s}", tasks, kind)))
			require.Equal(t, cmd.ExitDone, code, printed)
			require.Contains(t, printed, "```python block")
		})
	}
}

type ownProgramConfig struct{}

func (ownProgramConfig) Program() cmd.Program { return cmd.Program{Process: true} }

func TestOwnPlayerIsAProgram(t *testing.T) {
	r := cmd.Builtin()
	cmd.RegisterPlayer(r, "own", "", func(ownProgramConfig, agent.Config) (cmd.Player, error) { return nil, errors.New("it is not built") })
	const text = "{policy: tinylm, player: own, reward: exact}"
	plan, err := job.Parse(r, "job", []byte(text), nil)
	require.NoError(t, err)
	require.Equal(t, 64, plan.Config.Run.Concurrency)
	_, err = job.Parse(r, "job", []byte(text), []string{"context=summarize", "env=calculator"})
	require.ErrorContains(t, err, "context: cannot be used with a program")
	require.ErrorContains(t, err, "env: a program has its own tools")
}

func TestAProgramBranchesWithAStrategyThatPlaysToTheEnd(t *testing.T) {
	r := cmd.Builtin()
	// The job needs no sandbox to decide this.
	cmd.RegisterEnv(r, "boxed", "", func(none) (env.Env, error) {
		return stating{reply.Env{}, func(can *env.Abilities) { can.Terminal = true }}, nil
	})
	errBuilt := errors.New("the player is built")
	cmd.RegisterPlayer(r, "own", "", func(ownProgramConfig, agent.Config) (cmd.Player, error) { return nil, errBuilt })
	cmd.RegisterStrategy(r, "mine", "", func(none) (search.Strategy, error) {
		return search.Strategy{Name: "mine", Passes: search.DefaultTreeGRPO().Strategy().Passes, PlaysToEnd: true}, nil
	})
	keys := fmt.Sprintf("tasks: %q, env: boxed, reward: exact, player: own, search: ", rowsFile(t, `{"prompt": "a", "answer": "b"}`))
	_, _, err := openJob(t, r, "7", keys+"mine")
	require.ErrorContains(t, err, errBuilt.Error())
	_, _, err = openJob(t, r, "7", keys+"spo-tree")
	require.ErrorContains(t, err, "the search spo-tree stops on the way: use group, mine, pairs, rewind, tree-grpo, treerl, vineppo")
}

func TestAWrapperOfTerminalLosesNothing(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	const row = `{"prompt": "Make the file a.", "test": "test -e a", "solution": "touch a"}`
	keys := fmt.Sprintf("tasks: %q, env: shell, sandbox: {dir: %q}, search: {kind: group, size: 1}", rowsFile(t, row), t.TempDir())

	t.Run("no limits of its own", func(t *testing.T) {
		r := withWrappers()
		seen := seePlayerConfig(r)
		_, _, err := openJob(t, r, "Done.", keys+", player: seeing")
		require.NoError(t, err)
		require.Equal(t, []int{0, 0}, []int{seen.MaxSteps, seen.MaxTokens})
	})
	t.Run("fenced commands", func(t *testing.T) {
		live, notices, err := openJob(t, withWrappers(), "Done.", keys+", context: {kind: segments, tokens: 8}, parser: token_chunk")
		require.NoError(t, err)
		require.Contains(t, notices, "writes its commands in fenced blocks")
		require.Empty(t, live.Sources[0].Env.Abilities().Tools)
	})
	t.Run("tools with segments", func(t *testing.T) {
		live, _, err := openJob(t, withWrappers(), "Done.", keys+", context: {kind: segments, tokens: 8}")
		require.NoError(t, err)
		require.NotEmpty(t, live.Sources[0].Env.Abilities().Tools)
	})
	t.Run("reference solution", func(t *testing.T) {
		wrong := rowsFile(t, `{"prompt": "Make the file a.", "test": "test -e a", "solution": "touch b"}`)
		file := jobFile(t, "{policy: tinylm, "+keys+"}")
		code, printed := runWith(t, withWrappers(), "tasks", "--check", file)
		require.Equal(t, cmd.ExitDone, code, printed)
		code, printed = runWith(t, withWrappers(), "tasks", "--check", file, "--set", "tasks="+wrong)
		require.NotEqual(t, cmd.ExitDone, code, printed)
		require.Contains(t, printed, "solution")
	})
	t.Run("program", func(t *testing.T) {
		// The program asks the model once, because a rollout without a turn has no score.
		const script = `import os, urllib.request as u; u.urlopen(u.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", ` +
			`b'{"model": "m", "messages": [{"role": "user", "content": "Hi"}]}', ` +
			`{"Content-Type": "application/json", "Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]})); open("a", "w")`
		slowtest.NeedPython(t)
		live, _, err := openJob(t, withWrappers(), "Done.", fmt.Sprintf("%s, warnings: {env-wrapper: ignore}, player: {kind: program, command: [python3, -c, %q]}", keys, script))
		require.NoError(t, err)
		sum, err := live.Run(t.Context(), job.Options{Out: newDir(t)})
		require.NoError(t, err)
		require.EqualValues(t, 1, sum.Solved)
	})
}

func TestAWrapperOfTestsLosesNothing(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	slowtest.NeedPython(t)
	tasks := rowsFile(t, `{"text": "Add one.", "test_list": ["assert f(1) == 2"], "code": "def f(x): return x"}`)
	keys := fmt.Sprintf("tasks: %q, reward: graded, sandbox: {dir: %q}", tasks, t.TempDir())
	r := withWrappers()
	seen := seePlayerConfig(r)
	_, _, err := openJob(t, r, "Done.", keys+", player: seeing")
	require.NoError(t, err)
	require.Zero(t, seen.MaxTokens)
	code, printed := runWith(t, r, "tasks", "--check", jobFile(t, "{policy: tinylm, "+keys+"}"))
	require.NotEqual(t, cmd.ExitDone, code)
	require.Contains(t, printed, "no reference solution of the row passes its tests")
}
