package program

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/testkit/slowtest"
)

func TestValidate(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		want   string
	}{
		{"a function and a command", Config{Path: "a.py", Command: []string{"sh"}}, "path: "},
		{"a name without a file", Config{Name: "play"}, "name: "},
		{"variables of a function", Config{Path: "a.py", Variables: []string{"A"}}, "variables: are for"},
		{"a variable with its value", Config{Agent: "pi", Variables: []string{"KEY=secret"}}, "variables: an entry"},
		{"a negative time", Config{Timeout: -1}, "timeout: "},
		{"an empty command", Config{Command: []string{}}, "command: needs"},
		{"an empty program", Config{Command: []string{""}}, "command: needs"},
		{"a misspelt agent", Config{Agent: "codx"}, `agent: "codx"`},
		{"a prompt that would be code", Config{Command: []string{"sh", "-c", "echo {prompt}"}}, "command: \"echo {prompt}\""},
		{"a task within a word", Config{Command: []string{"sh", "@{task}"}}, "command: \"@{task}\""},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := c.config.Validate()
			require.ErrorContains(t, err, c.want)
			assert.NotContains(t, err.Error(), "\n", "one mistake gives one error")
			assert.NotContains(t, err.Error(), "secret")
		})
	}
}

// executables writes programs into a new folder, and returns it.
func executables(t *testing.T, names ...string) string {
	dir := t.TempDir()
	for _, name := range names {
		slowtest.WriteExecutable(t, filepath.Join(dir, name), "#!/bin/sh\n")
	}
	return dir
}

func TestTheJobsPythonComesBeforeThePath(t *testing.T) {
	venv := executables(t, "python3.12", "mini")
	system := executables(t, "python3", "mini", "node")
	t.Setenv("PATH", system)
	interpreter := venv + "/python3.12"
	for _, c := range []struct{ name, interpreter, want string }{
		{"python", interpreter, interpreter},
		{"python3", interpreter, interpreter},
		{"mini", interpreter, venv + "/mini"},
		{"node", interpreter, system + "/node"},
		{system + "/mini", interpreter, system + "/mini"},
		{"mini", "", system + "/mini"},
		{"python", "", system + "/python3"},
	} {
		got, err := lookUp(c.name, c.interpreter)
		assert.NoError(t, err, c)
		assert.Equal(t, c.want, got, c)
	}
}

func TestWhatACommandLacksIsNamed(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("FOCUS_PYTHON", "")
	for _, c := range []struct {
		config Config
		want   string
	}{
		{Config{Command: []string{"nowhere"}}, `command: exec: "nowhere"`},
		{Config{Agent: "codex"}, "npm install -g @openai/codex"},
		{Config{Command: []string{"nowhere"}, Variables: []string{"NOT_SET_ANYWHERE"}}, "NOT_SET_ANYWHERE is not set"},
	} {
		_, err := findCommand(t.Context(), c.config, Job{}, nil)
		assert.ErrorContains(t, err, c.want)
	}
}

func TestTheScriptOfACommandMustNotChange(t *testing.T) {
	t.Setenv("PATH", executables(t, "python3"))
	t.Setenv("FOCUS_PYTHON", "")
	here := t.TempDir()
	t.Chdir(here)
	require.NoError(t, os.WriteFile("agent.py", []byte("print(1)\n"), 0o600))
	require.NoError(t, os.WriteFile("fast", nil, 0o600))
	r := newRig(t, Config{Command: []string{"python3", "agent.py", "fast"}}, Job{})
	e := &execution{session: r.job.Gateway.Open(t.Context(), r.Model, expansion("a", ""))}

	l, err := r.launch(e, "http://gateway", "/home", "go", nil)
	require.NoError(t, err)
	assert.Equal(t, []string{here + "/agent.py", "fast"}, l.Args[1:], "a plain word is no file, even if one has its name")
	assert.NotContains(t, strings.Join(l.Env, " "), "PYTHONPATH")
	assert.Len(t, r.Code(), 1)

	require.NoError(t, os.WriteFile("agent.py", []byte("print(2)\n"), 0o600))
	_, err = r.launch(e, "http://gateway", "/home", "go", nil)
	assert.ErrorContains(t, err, "agent.py")

	module, err := findCommand(t.Context(), Config{Command: []string{"python3", "-m", "agent"}}, Job{}, nil)
	require.NoError(t, err)
	assert.Equal(t, []string{"PYTHONPATH=" + here}, module.env)
}

func TestWhatASandboxGetsOfAProgram(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	for name, text := range map[string]string{
		"node": "", "tool": "#!/bin/sh\n", "settings.toml": "", "node_modules/agent/cli": "#!/usr/bin/env -S node --no-warnings\n",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		slowtest.WriteExecutable(t, filepath.Join(dir, name), text)
	}
	require.NoError(t, os.Symlink("node_modules/agent/cli", dir+"/agent"))
	t.Setenv("PATH", dir+":/bin")
	t.Setenv("FOCUS_PYTHON", "")
	for _, c := range []struct {
		name                     string
		command, program, mounts []string
	}{
		{"a package of npm", []string{"agent"}, []string{dir + "/node", dir + "/node_modules/agent/cli"}, []string{dir + "/node_modules", dir + "/node"}},
		{"a script and its file", []string{"tool", dir + "/settings.toml"}, []string{dir + "/tool"}, []string{dir + "/settings.toml", dir + "/tool"}},
		{"a program of the system", []string{"sh"}, []string{"sh"}, nil},
		{"a program of the image", []string{"only-there"}, []string{"only-there"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := findCommand(t.Context(), Config{Command: c.command}, Job{}, &sandbox.TaskOpener{})
			require.NoError(t, err)
			assert.Equal(t, c.program, got.program)
			assert.Equal(t, c.mounts, slices.Compact(got.mounts))
		})
	}
}

func TestMiniSWEAgentCompactsWhileAReplyStillFits(t *testing.T) {
	for want, s := range map[string]launchSettings{
		"28000":      {Window: 30000, MaxTokens: 2000},
		"20000":      {Window: 30000, MaxTokens: 30000},
		"2147483647": {MaxTokens: 2000},
	} {
		require.Contains(t, miniSWEAgent.Launch(s).Args, "--config=model.context_window="+want)
	}
}
