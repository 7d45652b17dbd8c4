package training

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/rollout"
)

// listed returns the trees that a reader finds, as it would after the process was killed.
func listed(t *testing.T, dir string) (trees []rollout.TreeID) {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for node, err := range run.Nodes() {
		require.NoError(t, err)
		trees = append(trees, node.Tree)
	}
	return trees
}

func TestAStateCountsOnlyStoredGroups(t *testing.T) {
	row := []json.RawMessage{json.RawMessage(`{"prompt": "What is 1+1?", "expression": "1+1", "answer": 2}`)}
	for name, get := range map[string]func(*testing.T, *Session) (*Batch, error){
		"a batch":        func(t *testing.T, s *Session) (*Batch, error) { return s.Batch(t.Context(), 1) },
		"own rows":       func(t *testing.T, s *Session) (*Batch, error) { return s.Play(t.Context(), "", row, 0) },
		"across updates": func(t *testing.T, s *Session) (*Batch, error) { return s.PlayAcrossUpdates(t.Context(), "", row, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				s, _ := start(t, newModel(), dir, 0)
				for step := range 2 {
					_, err := get(t, s)
					require.NoError(t, err)
					_, err = s.State()
					require.NoError(t, err)
					require.Len(t, slices.Compact(listed(t, dir)), step+1)
				}
			})
		})
	}
}

func TestAStateDoesNotWaitForGroupsThatAreAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := start(t, newModel(), dir, 2)
		taken := take(t, s, 2).Taken
		_, err := s.State()
		require.NoError(t, err)
		stored := listed(t, dir)
		require.Subset(t, stored, taken)

		time.Sleep(8 * time.Second)
		_, err = s.State()
		require.NoError(t, err)
		require.Equal(t, stored, listed(t, dir))
		time.Sleep(time.Minute)
		require.Greater(t, len(listed(t, dir)), len(stored), "the job has run ahead")
	})
}

func TestThereIsNoStateOnceItsGroupsAreLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, p := New(Config{Version: "0"}), plan(t, newModel())
		p.Mode = job.Trainer{Driver: s}
		ended := make(chan error)
		go func() {
			_, err := p.Run(t.Context(), job.Options{Out: dir})
			s.End(err)
			ended <- err
		}()
		take(t, s, 2)
		// The open shard cannot get its name, as on a full disk.
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "shards/samples-000000.arrows/taken"), 0o700))
		_, err := s.State()
		require.ErrorContains(t, err, "go on from the last checkpoint")
		require.Error(t, <-ended)
		_, err = s.State()
		require.ErrorContains(t, err, "go on from the last checkpoint")
	})
}
