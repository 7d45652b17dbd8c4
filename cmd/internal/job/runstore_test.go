package job

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/resume/replies"
	"focus/policy"
)

func TestAStoreRefusesChangedCodeAndChangedVariables(t *testing.T) {
	st := runStore{plan: parsed(t)}
	old := rundir.File{Code: map[string]string{"score.py": "a", "score (variables)": "b"}}
	require.NoError(t, st.sameCode("run", old, old.Code))
	require.ErrorIs(t, st.sameCode("run", old, map[string]string{"score.py": "changed"}), ErrOtherCode)
	require.Empty(t, st.plan.Warnings.Texts())

	changed := map[string]string{"score (variables)": "changed"}
	require.NoError(t, st.sameCode("run", rundir.File{Code: old.Code, Driven: true}, changed))
	require.Len(t, st.plan.Warnings.Texts(), 1)
	require.NoError(t, st.plan.Warnings.Err(), "a training may follow a schedule")
	require.NoError(t, st.sameCode("run", old, changed))
	require.ErrorContains(t, st.plan.Warnings.Err(), "[variables-changed]")
	st.plan.fixedVariables = true
	require.ErrorIs(t, st.sameCode("run", old, changed), ErrOtherCode)
}

func TestAStoreContinuesATrainingOnlyWithItsTokenizer(t *testing.T) {
	st := runStore{model: &OpenModel{}}
	st.model.Can.Description = policy.Description{Model: "step-9", TokenizerHash: "same"}
	old := rundir.File{Policy: policy.Description{Model: "base", TokenizerHash: "other"}}
	dir := t.TempDir()
	log := filepath.Join(dir, rundir.RepliesName)
	require.NoError(t, os.Mkdir(log, 0o700))
	require.ErrorContains(t, st.continuesDriven(dir, old), "another tokenizer")
	require.DirExists(t, log)

	old.Policy.TokenizerHash = "same"
	require.NoError(t, st.continuesDriven(dir, old))
	require.NoDirExists(t, log, "earlier weights have sampled these replies")
	require.Equal(t, "base", st.model.Can.Description.Model)
}

func TestAStoreTakesRepliesFromARunWithOtherRules(t *testing.T) {
	runs := t.TempDir()
	old := filepath.Join(runs, "old")
	st := runStore{plan: parsed(t), model: scriptedModel()}
	lock, err := rundir.Lock(old)
	require.NoError(t, err)
	require.NoError(t, rundir.File{Rules: rundir.Rules - 1, Config: st.plan.JSON}.Write(nil, old))
	require.NoError(t, lock.Close())
	log, err := replies.Open(filepath.Join(old, rundir.RepliesName), engine.HeaderOf(st.model.Policy))
	require.NoError(t, err)
	log.Teach("task", nil, nil)
	require.NoError(t, log.Close())

	require.NoError(t, st.plan.StartOverAfter(old))
	st.choosePredecessors(filepath.Join(runs, "new"), nil)
	require.Equal(t, []string{old}, st.predecessors)
	require.Len(t, st.plan.Warnings.Texts(), 1)
	require.NotContains(t, st.plan.Warnings.Texts()[0], "To resume", "that would be refused")
}
