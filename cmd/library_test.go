package cmd_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent/group"
	"focus/cmd"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// ranByLibrary writes the tasks of a job from [sumsJob] without package cmd.
func ranByLibrary(t *testing.T, j cmd.Job, md dataset.Metadata) (dir, digest string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "run")
	player, err := group.New(t.Context(), group.Config{Agent: j.Agent, Search: j.Search, Value: j.Value})
	require.NoError(t, err)
	w, err := dataset.Create(dataset.Config{Dir: dir, Metadata: md})
	require.NoError(t, err)
	for i := range 4 {
		tree, err := player.Play(t.Context(), j.Agent.Env.Abilities().Task(j.Agent.Seed, i))
		require.NoError(t, err)
		rows, err := player.Rows(tree, j.Credit)
		require.NoError(t, err)
		require.NoError(t, w.Write(rows))
	}
	require.NoError(t, w.Close())
	report, err := dataset.Verify(dir)
	require.NoError(t, err)
	require.True(t, report.OK())
	return dir, report.Digest
}

// forkOnce plays two first steps, and four ends from each, of which two have a hint.
func forkOnce(_ context.Context, t *search.FuncTree) error {
	first, err := t.Expand(search.Fork{From: t.Root.Times(2), Steps: 1})
	if err != nil {
		return err
	}
	from := []*search.FuncNode{first[0].End(), first[1].End(), first[0].End(), first[1].End()}
	_, err = t.Expand(search.Fork{From: from}, search.Fork{From: from, Begin: "So "})
	return err
}

// replayedEnv can branch only by playing its calls again.
type replayedEnv struct{ env.Env }

func (e replayedEnv) Abilities() env.Abilities {
	can := e.Env.Abilities()
	can.Immutable = false
	can.Fork = nil
	can.ObservationHash = func(t *rollout.Transition) string { return fmt.Sprint(len(t.Observations)) }
	return can
}

func TestTheLibraryGivesTheRowsOfAJob(t *testing.T) {
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}})
	require.NoError(t, err)
	pruning := search.TreeGRPO{Trees: 2, Nodes: 3, Rounds: 1, Keep: 2}
	learns := func(s *dataset.Sample) bool {
		return slices.ContainsFunc(s.Advantages, func(a float32) bool { return a != 0 })
	}
	isFold := func(s *dataset.Sample) bool { return s.Kind == dataset.KindFold }
	for _, c := range []struct {
		name   string
		change func(*cmd.Job)
		// shown is true of some row, if the case tests what it is meant to.
		shown func(*dataset.Sample) bool
	}{
		{"a group", func(j *cmd.Job) { j.Credit.Method = credit.Chain{Base: credit.BaseGRPO} }, learns},
		{"a tree with pruning", func(j *cmd.Job) {
			j.Search = pruning
			j.Credit.Method = credit.TreeGRPO{Form: credit.TreeGRPOSum}
		}, func(s *dataset.Sample) bool { return s.Info.Invalid == dataset.InvalidPruned }},
		{"folds with the penalties of FoldGRPO", func(j *cmd.Job) {
			j.Agent.Context = notes
			j.Search = pruning
			j.Credit.Method = credit.FoldShape{Base: credit.BaseGRPO, Lo: -1, Hi: 1}
		}, isFold},
		{"branches only at folds", func(j *cmd.Job) {
			j.Agent.Context = notes
			sparse := pruning.Strategy()
			sparse.BranchPoints = rollout.SparseCheckpoints{}
			j.Search = sparse
		}, isFold},
		{"segments", func(j *cmd.Job) {
			j.Agent.Context = contexts.Segments{Tokens: 90}
			j.Search = search.DefaultPairs()
		}, learns},
		{"rollouts of one turn", func(j *cmd.Job) {
			j.Agent.MaxSteps = 1
			j.Agent.FinalAnswer = new(false)
			j.Search = search.SPOTree{Widths: []int{3, 2}, Segment: 1}
		}, learns},
		{"a beam with a value", func(j *cmd.Job) {
			j.Search = beamJob(t).Search
			j.Value = valueInGo
		}, func(s *dataset.Sample) bool { return s.OutcomeAdaptive && s.Info.Estimate != nil }},
		{"a budget of tool calls, which replays use too", func(j *cmd.Job) {
			j.Agent.Env = replayedEnv{j.Agent.Env}
			limited := search.TreeGRPO{Trees: 4, Nodes: 2, Rounds: 6}.Strategy()
			limited.Budget = search.Cost{ToolCalls: 30}
			j.Search = limited
		}, learns},
		{"a function that gives a hint, and reads no reward", func(j *cmd.Job) {
			j.Search = search.Func{Run: forkOnce, ReadsRewards: true, PlannedRollouts: 4}
		}, func(s *dataset.Sample) bool { return s.Info.Hinted && !s.OutcomeAdaptive }},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := sumsJob(t)
			j.Credit.Method = credit.TD{Form: credit.TDLOO}
			c.change(&j)
			_, want := ran(t, j)
			dir, got := ranByLibrary(t, j, dataset.Metadata{RunID: "mine"})
			require.Equal(t, want, got)
			rows := rowsIn(t, dir)
			require.True(t, slices.ContainsFunc(rows, c.shown))
			require.True(t, slices.ContainsFunc(rows, learns), "all advantages are 0")
		})
	}
}

func TestAnEstimatorInGoGivesTheRowsOfOneInPython(t *testing.T) {
	slowtest.NeedPython(t)
	inPython := sumsJob(t)
	inPython.Search = search.TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1}
	inGo := inPython
	inPython.Keys += "credit: " + pythonFile(t, "def advantages(group):\n    return [[r.reward - len(t.calls) for t in r.turns] for r in group]\n")
	_, want := ran(t, inPython)
	inGo.Credit.Method = credit.TurnFunc{Name: "calls", Advantages: func(leaves []credit.Leaf, _ []credit.Node) ([][]*float64, error) {
		all := make([][]*float64, len(leaves))
		for i, l := range leaves {
			for _, reply := range l.End.Episode().Replies {
				all[i] = append(all[i], new(l.Outcome-float64(len(reply.ToolCalls))))
			}
		}
		return all, nil
	}}
	_, got := ran(t, inGo)
	require.Equal(t, want, got)
}

func focus(t *testing.T, args ...string) (code int, printed string) {
	var out bytes.Buffer
	return cmd.Run(t.Context(), cmd.Builtin(), args, &out, &out), out.String()
}

func TestTheCommandsReadARunOfTheLibrary(t *testing.T) {
	j := sumsJob(t)
	j.Credit.Method = credit.Chain{Base: credit.BaseGRPO}
	dir, digest := ranByLibrary(t, j, dataset.Metadata{RunID: "mine", Config: []byte(`{"policy": "my model"}`)})
	for _, args := range [][]string{{"verify", dir}, {"inspect", dir}, {"export", dir, "--keep-truncated"}} {
		code, printed := focus(t, args...)
		require.Equal(t, cmd.ExitDone, code, printed)
	}
	_, printed := focus(t, "verify", dir)
	require.Contains(t, printed, digest)
}

func TestTheRunOfAJobNeedsItsRunFile(t *testing.T) {
	for _, lost := range [][]string{{"run.json"}, {"run.json", "replies"}} {
		dir, _ := ran(t, sumsJob(t))
		for _, name := range lost {
			require.NoError(t, os.RemoveAll(filepath.Join(dir, name)))
		}
		code, printed := focus(t, "verify", dir)
		require.Equal(t, cmd.ExitProblems, code, lost)
		require.Contains(t, printed, "run.json")
	}
}

func TestAJobWithoutRowsNeedsItsRunFile(t *testing.T) {
	for id, want := range map[rollout.RunID]int{rollout.RunID(rollout.DeriveID("run")): cmd.ExitProblems, "mine": cmd.ExitDone} {
		dir := t.TempDir()
		w, err := dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: id}})
		require.NoError(t, err)
		require.NoError(t, w.Close())
		code, printed := focus(t, "verify", dir)
		require.Equal(t, want, code, printed)
	}
}
