package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// secondJob returns another job that has loaded a folder into both servers.
func secondJob(t *testing.T, f *farm, folder string) *Policy {
	second := f.policy("a b")
	require.Error(t, second.train(t.Context(), "0"))
	require.NoError(t, second.LoadWeights(t.Context(), folder, "1"))
	return second
}

func TestAJobTakesBackItsServersFromOneThatHasEnded(t *testing.T) {
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
		can := p.Abilities()
		for range 2 {
			require.NoError(t, secondJob(t, f, folder).Close())
			time.Sleep(time.Minute)
			require.Empty(t, can.Backend.Restarted(t.Context()), "no request of the first job waits")

			f.send("a b", "two")() // the label is no proof
			require.Empty(t, f.truth(p))
			require.Equal(t, []string{"http://a", "http://b"}, can.Backend.Restarted(t.Context()))
			require.NoError(t, can.Backend.Reload(t.Context(), folder, sameFiles))
			require.Equal(t, "a:1=one b:1=one", f.truth(p))
		}
	})
}

func TestAJobLeavesServersAloneThatWereNotHandedBack(t *testing.T) {
	for name, then := range map[string]func(t *testing.T, f *farm, second *Policy, folder string){
		"the second job is open": func(*testing.T, *farm, *Policy, string) {},
		"it ends after a third job has loaded": func(t *testing.T, f *farm, second *Policy, folder string) {
			secondJob(t, f, folder)
			require.NoError(t, second.Close())
		},
		"it ends after it has loaded both an adapter and a base model": func(t *testing.T, _ *farm, second *Policy, _ string) {
			second.loader.mixedKinds = true
			require.NoError(t, second.Close())
		},
		"it ends after another process has taken its place": func(t *testing.T, _ *farm, second *Policy, _ string) {
			second.Abilities().Backend.GuardUpdates(func() error { return errors.New("the run has another owner") })
			require.NoError(t, second.Close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
				then(t, f, secondJob(t, f, folder), folder)
				time.Sleep(time.Minute)
				require.Empty(t, f.truth(p))
				require.Empty(t, p.Abilities().Backend.Restarted(t.Context()))
				require.ErrorContains(t, p.fleet.noReplicaError(), "If a second job has loaded them, close it")
			})
		})
	}
}

func TestAJobLeavesServersWithAnotherCheckpointAlone(t *testing.T) {
	for name, other := range map[string]func(t *testing.T, folder string) (string, rollout.PolicyVersion){
		"another version": func(_ *testing.T, folder string) (string, rollout.PolicyVersion) { return folder, "2" },
		"another folder with the same stamp": func(t *testing.T, folder string) (string, rollout.PolicyVersion) {
			link := filepath.Join(t.TempDir(), "other")
			require.NoError(t, os.Symlink(folder, link))
			return link, "1"
		},
		"newer files in the folder": func(t *testing.T, folder string) (string, rollout.PolicyVersion) {
			file := filepath.Join(folder, "model.safetensors")
			info, err := os.Stat(file)
			require.NoError(t, err)
			require.NoError(t, os.Chtimes(file, time.Time{}, info.ModTime().Add(time.Hour)))
			return folder, "1"
		},
	} {
		t.Run(name, func(t *testing.T) {
			afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
				second := f.policy("a b")
				require.Error(t, second.train(t.Context(), "0"))
				folder, version := other(t, folder)
				require.NoError(t, second.LoadWeights(t.Context(), folder, version))
				require.NoError(t, second.Close())
				time.Sleep(time.Minute)
				require.Empty(t, f.truth(p))
				require.Empty(t, p.Abilities().Backend.Restarted(t.Context()))
			})
		})
	}
}
