package cmd_test

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// afterTurn allows a branch only at the root and after so many turns.
type afterTurn int

func (n afterTurn) Branchable(s rollout.State) bool {
	return !s.Done() && (s.Len() == 0 || s.Len() == int(n))
}

type choosing struct {
	contexts.Base
	points rollout.BranchPoints
}

func (m choosing) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.Defaults.BranchPoints = m.points
	return can
}

// shorter changes one of the usual defaults.
type shorter struct{ contexts.AppendOnly }

func (m shorter) Abilities() contexts.Abilities {
	can := m.AppendOnly.Abilities()
	can.Defaults.MaxTokens = 64
	return can
}

// forkTurns returns after how many turns the trees of a run fork, apart from their roots.
func forkTurns(dir string) []int32 {
	turns := map[int32]int32{}
	children := map[int32]int{}
	forks := map[int32]bool{}
	for n, err := range checked(dataset.Read(dir)).Nodes() {
		turns[checked(n, err).Node] = turns[n.Parent] + n.Turns
		children[n.Parent]++
		if n.Parent > 0 && children[n.Parent] > 1 {
			forks[turns[n.Parent]] = true
		}
	}
	return slices.Sorted(maps.Keys(forks))
}

func TestOneRuleChoosesBranchPoints(t *testing.T) {
	everywhere := []int32{1, 2, 3, 4}
	third := choosing{points: afterTurn(3)}
	sparse := choosing{points: rollout.SparseCheckpoints{}}
	for _, c := range []struct {
		name     string
		manager  contexts.Manager
		key      string
		strategy rollout.BranchPoints
		want     []int32
	}{
		{name: "a built-in manager", manager: contexts.AppendOnly{}, want: everywhere},
		{name: "one that only embeds Base", manager: struct{ contexts.Base }{}, want: everywhere},
		{name: "one that begins with the usual defaults", manager: shorter{}, want: everywhere},
		{name: "defaults without branch points", manager: choosing{}, want: everywhere},
		{name: "a list without a choice", manager: checked(contexts.Combine(shorter{}, choosing{})), want: everywhere},
		{name: "an own choice", manager: third, want: []int32{3}},
		{name: "sparse is a choice", manager: sparse},
		{name: "a choice in a list", manager: checked(contexts.Combine(shorter{}, third)), want: []int32{3}},
		{name: "the key comes first", manager: third, key: "every_decision", want: everywhere},
		{name: "the key names the manager", manager: third, key: "manager", want: []int32{3}},
		{name: "the key names a manager without a choice", manager: shorter{}, key: "manager"},
		{name: "the strategy comes first", manager: third, strategy: afterTurn(2), want: []int32{2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := talkJob(t)
			j.Agent.Policy = scripted.New(scripted.Say("Well."))
			j.Agent.MaxSteps = 4
			j.Agent.Context = c.manager
			s := search.TreeGRPO{Trees: 3, Nodes: 12, Rounds: 1}.Strategy()
			s.BranchPoints = c.strategy
			j.Search = s
			if c.key != "" {
				j.Search = nil
				j.Keys += "\nsearch: {kind: tree-grpo, trees: 3, nodes: 12, branch_points: " + c.key + "}"
			}
			dir := filepath.Join(t.TempDir(), "run")
			checked(j.Run(t.Context(), dir))
			assert.Equal(t, c.want, forkTurns(dir))
		})
	}
}

func TestRegisteredKindsChooseBranchPoints(t *testing.T) {
	r := cmd.Builtin()
	cmd.RegisterContext(r, "third", "", func(struct{}) (contexts.Manager, error) { return choosing{points: afterTurn(3)}, nil })
	cmd.RegisterStrategy(r, "second", "", func(struct{}) (search.Strategy, error) {
		s := search.TreeGRPO{Trees: 3, Nodes: 12, Rounds: 1}.Strategy()
		s.BranchPoints = afterTurn(2)
		return s, nil
	})
	talk := talkJob(t)
	cmd.RegisterEnv(r, "talk", "", func(struct{}) (env.Env, error) { return talk.Agent.Env, nil })
	cmd.RegisterPolicy(r, "well", "", func(struct{}) (policy.Policy, error) { return scripted.New(scripted.Say("Well.")), nil })
	for keys, want := range map[string][]int32{"{kind: tree-grpo, trees: 3, nodes: 12}": {3}, "second": {2}} {
		dir := t.TempDir()
		file, out := filepath.Join(dir, "job.yaml"), filepath.Join(dir, "run")
		text := talk.Keys + "\npolicy: {kind: well}\nenv: talk\nagent: {max_steps: 4}\ncontext: third\nsearch: " + keys
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		var log strings.Builder
		require.Zero(t, cmd.Run(t.Context(), r, []string{"run", file, "--out", out}, io.Discard, &log), &log)
		assert.Equal(t, want, forkTurns(out), keys)
	}
}

// compacting has Compact, and needs a trigger or a ShouldCompact.
type compacting struct{ contexts.Base }

func (compacting) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{}, contexts.ErrDeclined
}

type deciding struct{ compacting }

func (deciding) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return true }

func TestAJobWarnsOfAManagerThatNeverCompacts(t *testing.T) {
	for _, c := range []struct {
		manager contexts.Manager
		want    string
	}{
		{checked(contexts.Combine(deciding{}, contexts.KeepRecent{Keep: 2})), "contexts.KeepRecent never compacts. Set its Trigger"},
		{compacting{}, "cmd_test.compacting never compacts. Set its Trigger"},
		{struct{ contexts.Manager }{compacting{}}, "never compacts. Set its Trigger"},
		{struct{ contexts.Manager }{deciding{}}, ""},
		{deciding{}, ""},
		{compacting{contexts.Base{Trigger: contexts.Turns{}}}, ""},
		{&contexts.Summarize{}, ""},
	} {
		j := talkJob(t)
		j.Agent.Context = c.manager
		var log strings.Builder
		j.Log = &log
		_, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
		require.NoError(t, err)
		said := strings.Join(strings.Fields(log.String()), " ")
		assert.Contains(t, said, c.want)
		assert.Equal(t, c.want != "", strings.Contains(said, "never compacts"), "%T: %s", c.manager, said)
	}
}

func TestAJobWarnsIfTheTaskCannotRecallWhatAFoldStores(t *testing.T) {
	notes := func(c contexts.SummarizeConfig) contexts.Manager { return checked(contexts.NewSummarize(c)) }
	stores := checked(env.MemoryWorkspaces(env.MemoryConfig{}))
	for name, c := range map[string]struct {
		manager contexts.Manager
		spaces  env.Workspaces
		warns   bool
	}{
		"a store alone":      {notes(contexts.SummarizeConfig{}), stores, true},
		"no store":           {notes(contexts.SummarizeConfig{}), nil, false},
		"guided":             {notes(contexts.SummarizeConfig{Guided: true}), stores, false},
		"a scratch store":    {notes(contexts.SummarizeConfig{FoldWorkspace: stores}), stores, false},
		"with the workspace": {checked(contexts.Combine(&contexts.Workspace{}, notes(contexts.SummarizeConfig{}))), stores, false},
	} {
		j := talkJob(t)
		j.Agent.Env = checked(env.NewToolEnv(env.ToolConfig[struct{}]{Workspaces: c.spaces, Answer: func(struct{}, string) float64 { return 1 }}))
		j.Agent.Context = c.manager
		var log strings.Builder
		j.Log = &log
		_, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
		require.NoError(t, err, name)
		assert.Equal(t, c.warns, strings.Contains(log.String(), "`recall`"), "%s: %s", name, &log)
	}
}

type rewriting struct {
	contexts.Base
	keep func(contexts.Compaction) []rollout.Message
}

func (m rewriting) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{Messages: m.keep(c)}, nil
}

func TestAJobStopsAtAResultWithoutTheTask(t *testing.T) {
	task := func(c contexts.Compaction) string { return c.Seed[len(c.Seed)-1].Content }
	for name, c := range map[string]struct {
		text  func(contexts.Compaction) string
		warns bool
	}{
		"the task":            {task, false},
		"a prompt of its own": {func(c contexts.Compaction) string { return "Your task is this. " + task(c) + " Begin." }, false},
		"notes alone":         {func(contexts.Compaction) string { return "Nothing new." }, true},
		"only in a second fold": {func(c contexts.Compaction) string {
			return []string{task(c), "Nothing new."}[min(1, c.Rollout.Compactions)]
		}, true},
		"after a prompt of its own": {func(c contexts.Compaction) string {
			return []string{"Your task is this. " + task(c), "Nothing new."}[min(1, c.Rollout.Compactions)]
		}, true},
	} {
		j := talkJob(t)
		j.Agent.MaxSteps = 6
		j.Agent.Context = rewriting{contexts.Base{Trigger: contexts.Turns{}}, func(in contexts.Compaction) []rollout.Message {
			return []rollout.Message{rollout.User(c.text(in))}
		}}
		var log strings.Builder
		j.Log = &log
		sum, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
		if !c.warns {
			require.NoError(t, err, name)
			continue
		}
		require.ErrorContains(t, err, "[task-lost]", name)
		assert.Zero(t, sum.Samples, name)
	}
}
