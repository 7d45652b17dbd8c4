package training

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

// timesTold counts how often this process has said that the rules have changed.
func timesTold(s *Session) (times int) {
	for _, w := range s.run.Plan.Warnings.All() {
		if w.Code == notice.RulesChanged {
			times++
		}
	}
	return times
}

func TestATrainingSaysOnceThatItsRulesHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := newModel(), t.TempDir()
		s, end := start(t, m, dir, 0, "output.large_columns=repeat")
		var tasks delivered
		tasks.add(t, take(t, s, 2))
		state, err := s.State()
		require.NoError(t, err)
		end()
		require.Zero(t, timesTold(s))

		about, err := rundir.Read(dir)
		require.NoError(t, err)
		about.Rules--
		require.NoError(t, about.Write(nil, dir))
		old := state
		old.Rules = 0
		for _, c := range []struct {
			name, dir string
			state     State
			told      int
		}{
			{"its folder and its state are old", dir, old, 1},
			{"the next start", dir, state, 0},
			{"only its state is old", t.TempDir(), old, 1},
		} {
			s, end = start(t, m, c.dir, 0)
			require.NoError(t, s.Restore(t.Context(), c.state), c.name)
			later := tasks[:len(tasks):len(tasks)]
			later.add(t, take(t, s, 2))
			end()
			require.Equal(t, c.told, timesTold(s), c.name)
		}
		report, err := dataset.Verify(dir)
		require.NoError(t, err)
		require.True(t, report.OK(), "%v", report.Problems)
		require.Equal(t, dataset.LargeColumns("repeat").Format(), report.Format)
	})
}

func TestATrainingRefusesAFolderOfAnOldFormat(t *testing.T) {
	p, dir := plan(t, newModel()), t.TempDir()
	p.Mode = job.Trainer{Driver: New(Config{})}
	require.NoError(t, rundir.File{FormatVersion: 4, Driven: true, Config: p.JSON}.Write(nil, dir))
	_, err := p.Resume(dir)
	require.ErrorIs(t, err, job.ErrOldFormat)
}
