package main

import (
	"context"
	"io"
	"strings"
	"testing"

	"focus/cmd"
	"focus/env"
	"focus/env/python"
	"focus/env/reward"
	"focus/env/reward/codetests"
	"focus/env/terminal"
	"focus/rollout"
)

// careful is the terminal with one more message at the start. It gets Abilities from the terminal.
type careful struct{ env.Env }

func (c careful) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	start, err := c.Env.Reset(ctx, task)
	start.Messages = append(start.Messages, rollout.User("Look before you delete."))
	return start, err
}

func newCareful(c terminal.Config, job terminal.Job) (env.Env, error) {
	job.Sandbox.Limits.Processes = 64
	e, err := terminal.New(c, job)
	return careful{e}, err
}

// newPartial is the reward tests, which always gives the share of the tests that pass.
func newPartial(ctx context.Context, _ Config, py python.Config, sandbox codetests.Sandbox) (reward.Reward, error) {
	return codetests.New(ctx, codetests.Config{Share: true}, py, sandbox)
}

// Another module can build and wrap the terminal and the reward tests. Nothing here starts a sandbox.
func TestTerminalAndTestsCanBeWrapped(t *testing.T) {
	e, err := newCareful(terminal.Config{}, terminal.Job{Sandbox: terminal.Sandbox{Dir: t.TempDir()}})
	if err != nil {
		t.Fatal(err)
	}
	if e.Abilities().Terminal == nil {
		t.Error("the wrapper has lost the ability Terminal")
	}

	r := cmd.Builtin()
	cmd.RegisterSandboxEnv(r, "careful", "", newCareful)
	cmd.RegisterSandboxReward(r, "partial", "", newPartial)
	// A job accepts an agent such as codex only with a terminal, so this shows that it sees through the wrapper.
	var errs strings.Builder
	args := []string{"tasks", "job.yaml", "--set", "env=careful", "--set", "player={kind: program, agent: codex}"}
	if code := cmd.Run(t.Context(), r, args, io.Discard, &errs); code != cmd.ExitDone {
		t.Errorf("exit code %d: %s", code, &errs)
	}
}

// Code of this module can replace the defaults of env.Limits, so focus does not assume them when it resumes a run.
func TestResumeAssumesNoDefaultsInOwnKinds(t *testing.T) {
	type limited struct {
		Limits env.Limits `yaml:"limits"`
	}
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "sums", "", func(limited) (env.Env, error) { return New() })
	args := []string{"run", "job.yaml", "--out", t.TempDir(), "--set", "search.size=1", "--set", "agent={max_steps: 1, max_tokens: 1}"}
	var errs strings.Builder
	if code := cmd.Run(t.Context(), r, args, io.Discard, &errs); code != cmd.ExitDone {
		t.Fatalf("exit code %d: %s", code, &errs)
	}
	args = append(args, "--resume", "--set", "env.limits.turn_calls=16")
	if code := cmd.Run(t.Context(), r, args, io.Discard, &errs); code != cmd.ExitRefused {
		t.Errorf("exit code %d, want a refusal: %s", code, &errs)
	}
}
