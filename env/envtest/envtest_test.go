package envtest_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// tally counts to three, both in its workspace and in its state.
type tally struct{ N int }

func newTally(t *testing.T) *env.ToolEnv[tally] {
	schema := rollout.ToolSchema{Name: "add", Description: "Add one.", Parameters: json.RawMessage(`{"type":"object","properties":{}}`)}
	memory, err := env.MemoryWorkspaces(env.MemoryConfig{})
	require.NoError(t, err)
	add := env.WriteTool(schema, func(_ context.Context, c env.Call[tally], _ struct{}) (env.Effect[tally], error) {
		store := c.Workspace.(env.Store)
		log, _ := store.Read("log")
		log = append(log, '+')
		n := c.State.N + 1
		return env.Effect[tally]{State: tally{n}, Result: string(log), Done: n == 3}, store.Write("log", log)
	})
	e, err := env.NewToolEnv(env.ToolConfig[tally]{
		Name: "tally", Tools: []env.Tool[tally]{add}, Workspaces: memory,
		Open: func(context.Context, rollout.Task) (tally, []rollout.Message, error) {
			return tally{}, []rollout.Message{rollout.User("count")}, nil
		},
	})
	require.NoError(t, err)
	return e
}

func tallyCase() envtest.Case {
	add := rollout.Calls{Calls: []rollout.ToolCall{{ID: "c", Name: "add", Arguments: json.RawMessage(`{}`)}}}
	return envtest.Case{Task: rollout.Task{ID: "t"}, Script: []rollout.Action{add, add, add}}
}

// broken is the tally environment with one defect.
type broken struct {
	*env.ToolEnv[tally]
	defect string
	resets atomic.Int64
}

func (b *broken) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	if b.defect == "ignores cancel" {
		ctx = context.WithoutCancel(ctx)
	}
	start, err := b.ToolEnv.Reset(ctx, task)
	b.resets.Add(1)
	if b.defect == "resets are not equal" && b.resets.Load()%2 == 0 {
		start.Messages = append(start.Messages, rollout.User("again"))
	}
	if b.defect == "shares workspaces" {
		start.Session.Workspace = shared{start.Session.Workspace}
	}
	return start, err
}

func (b *broken) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	ep := s.State.(env.Episode[tally])
	inner := s
	if s, ok := s.Workspace.(shared); ok {
		inner.Workspace = s.Workspace
	}
	if b.defect == "steps after the end" {
		ep.Over = false
		inner.State = ep
	}
	next, tr, err := b.ToolEnv.Step(ctx, inner, a)
	next.Workspace = s.Workspace
	if err != nil {
		return next, tr, err
	}
	switch b.defect {
	case "keeps state outside of sessions":
		b.resets.Add(1)
		tr.Observations = append(tr.Observations, rollout.User(string(rune('a'+b.resets.Load()%26))))
	case "fails on bad actions":
		if tr.Failure != nil {
			return s, nil, tr.Failure
		}
	case "gives no observation":
		if tr.Failure != nil {
			tr.Observations = nil
		}
	case "writes invalid UTF-8":
		tr.Observations = append(tr.Observations, rollout.User("\xff"))
	case "scores a broken environment":
		tr.Failure = &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "x"}
	}
	return next, tr, err
}

func (b *broken) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	next, tr, err := b.ToolEnv.Finish(ctx, s, a)
	if b.defect == "continues after finish" && err == nil {
		tr.Done = false
	}
	return next, tr, err
}

func (b *broken) Abilities() env.Abilities {
	a := b.ToolEnv.Abilities()
	a.PlayOnce = b.defect == "keeps more than its answers"
	if b.defect == "has a tool twice" {
		a.Tools = append(a.Tools, a.Tools...)
	}
	return a
}

// shared is a workspace whose forks are not copies.
type shared struct{ rollout.Workspace }

func (s shared) Fork() (rollout.Workspace, error)  { return s, nil }
func (s shared) Close() error                      { return s.Workspace.Close() }
func (s shared) Read(name string) ([]byte, error)  { return s.Workspace.(*env.Memory).Read(name) }
func (s shared) Write(name string, b []byte) error { return s.Workspace.(*env.Memory).Write(name, b) }
func (s shared) List() ([]string, error)           { return s.Workspace.(*env.Memory).List() }

func TestSoundEnvironmentPasses(t *testing.T) {
	envtest.Run(t, func(t *testing.T) env.Env { return newTally(t) }, tallyCase())
}

// newLeaky returns an environment whose steps change their input state.
func newLeaky(t *testing.T) env.Env {
	schema := rollout.ToolSchema{Name: "add", Description: "Add one.", Parameters: json.RawMessage(`{"type":"object","properties":{}}`)}
	add := env.WriteTool(schema, func(_ context.Context, c env.Call[map[string]int], _ struct{}) (env.Effect[map[string]int], error) {
		c.State["n"]++
		return env.Effect[map[string]int]{State: c.State, Result: "added", Done: c.State["n"] >= 3}, nil
	})
	e, err := env.NewToolEnv(env.ToolConfig[map[string]int]{
		Name: "leaky", Tools: []env.Tool[map[string]int]{add},
		Open: func(context.Context, rollout.Task) (map[string]int, []rollout.Message, error) {
			return map[string]int{"n": 0}, []rollout.Message{rollout.User("count")}, nil
		},
	})
	require.NoError(t, err)
	return e
}

// wrapped has no Close method: only its Abilities say how to close it.
type wrapped struct {
	env.Env
	closed *atomic.Int64
}

func (w wrapped) Abilities() env.Abilities {
	can := w.Env.Abilities()
	shut := can.Close
	can.Close = func() error {
		w.closed.Add(1)
		return shut()
	}
	return can
}

func TestSuiteClosesAWrappedEnvironment(t *testing.T) {
	var made, closed atomic.Int64
	t.Run("suite", func(t *testing.T) {
		envtest.Run(t, func(t *testing.T) env.Env {
			made.Add(1)
			return wrapped{newTally(t), &closed}
		}, tallyCase())
	})
	require.Equal(t, made.Load(), closed.Load())
}

const defectVariable = "ENVTEST_DEFECT"

// TestSuiteFindsDefects runs this test in another process.
func TestBroken(t *testing.T) {
	defect := os.Getenv(defectVariable)
	if defect == "" {
		t.Skip("the environment variable names no defect")
	}
	envtest.Run(t, func(t *testing.T) env.Env {
		switch defect {
		case "changes its input state":
			return newLeaky(t)
		case "shares sessions", "forks from the start", "closes the original":
			return &badForks{defect: defect}
		case "replays differently", "has one hash for everything":
			return &badReplays{defect: defect}
		case "has states that need a close":
			return &held{}
		}
		return &broken{ToolEnv: newTally(t), defect: defect}
	}, caseOf(defect))
}

func TestSuiteFindsDefects(t *testing.T) {
	slowtest.Mark(t)
	binary, err := os.Executable()
	require.NoError(t, err)
	run := func(defect string) (string, error) {
		cmd := exec.CommandContext(t.Context(), binary, "-test.run=^TestBroken$")
		cmd.Env = append(os.Environ(), defectVariable+"="+defect)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run("none")
	require.NoError(t, err, "the suite fails without a defect: %s", out)
	for defect, part := range map[string]string{
		"resets are not equal":            "the_same_task_gives_an_equal_session",
		"keeps state outside of sessions": "the_same_actions_give_the_same_result",
		"changes its input state":         "a_step_does_not_change_its_input_state",
		"shares workspaces":               "forks_do_not_see_each_other",
		"continues after finish":          "finish_ends_the_episode",
		"steps after the end":             "no_step_after_the_end",
		"fails on bad actions":            "bad_actions_are_not_errors",
		"gives no observation":            "bad_actions_are_not_errors",
		"writes invalid UTF-8":            "the_same_actions_give_the_same_result",
		"scores a broken environment":     "the_same_actions_give_the_same_result",
		"ignores cancel":                  "a_cancelled_context_is_an_error",
		"keeps more than its answers":     "a_finished_rollout_is_played_once",
		"has a tool twice":                "tools_have_a_name_and_a_schema",
		"shares sessions":                 "forks_do_not_see_each_other",
		"forks from the start":            "rollouts_branch_as_the_abilities_say",
		"closes the original":             "rollouts_branch_as_the_abilities_say",
		"replays differently":             "rollouts_branch_as_the_abilities_say",
		"has one hash for everything":     "rollouts_branch_as_the_abilities_say",
		"has states that need a close":    "rollouts_branch_as_the_abilities_say",
	} {
		t.Run(defect, func(t *testing.T) {
			out, err := run(defect)
			require.Error(t, err, "the suite passed")
			require.Contains(t, out, "--- FAIL: TestBroken/"+part)
		})
	}
}
