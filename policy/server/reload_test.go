package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/client/weightfiles"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/scripted"
)

func sameFiles() error { return nil }

// namedCheckpoint returns a folder whose weights a machine calls by this name.
func namedCheckpoint(t *testing.T, name string) string {
	folder := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.Rename(checkpointFolder(t), folder))
	return folder
}

// namedAdapter returns a folder with an adapter that a machine calls by this name.
func namedAdapter(t *testing.T, model, name string) string {
	adapter := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.Mkdir(adapter, 0o755))
	require.NoError(t, os.Link(filepath.Join(model, weightfiles.Single), filepath.Join(adapter, "adapter_model.safetensors")))
	require.NoError(t, os.WriteFile(filepath.Join(adapter, "adapter_config.json"), []byte(`{"peft_type": "LORA", "r": 8}`), 0o644))
	return adapter
}

// afterAnUpdate runs a test on two servers, into which a training has loaded the weights "one" as version 1.
func afterAnUpdate(t *testing.T, test func(t *testing.T, f *farm, p *Policy, folder string)) {
	folder := namedCheckpoint(t, "one")
	for _, b := range []build{{labels: true}, {labels: true, spans: true, metrics: true}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFarm(t, b, "a b")
			p := f.trained("a b", "0")
			require.NoError(t, p.LoadWeights(t.Context(), folder, "1"))
			test(t, f, p, folder)
		})
	}
}

// onRequest sets what happens before each request.
func (f *farm) onRequest(act func(m *machine, path string)) {
	f.with("a", func(*machine) { f.before = act })
}

func TestAReloadTouchesOnlyTheReplicaThatHasRestarted(t *testing.T) {
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
		can := p.Abilities()
		require.Empty(t, can.Backend.Restarted(t.Context()))
		salt := p.served.salt(p.served.newest.Load())
		for range 2 {
			f.with("b", (*machine).restart) // no request fails
			require.Equal(t, "a:1=one", f.truth(p))
			require.Equal(t, []string{"http://b"}, can.Backend.Restarted(t.Context()))
			f.onRequest(func(m *machine, path string) {
				if m == f.machines["a"] && path == "/pause" {
					t.Error("the working replica was paused")
				}
			})
			require.NoError(t, can.Backend.Reload(t.Context(), folder, sameFiles))
			require.Equal(t, "a:1=one b:1=one", f.truth(p))
			require.Empty(t, can.Backend.Restarted(t.Context()))
		}
		require.NotEqual(t, salt, p.served.salt(p.served.newest.Load()), "the first weights may have filled a cache under it")
	})
}

func TestAWorkerUsesAReloadedServerOnlyWithTheOwnersProof(t *testing.T) {
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
		worker := f.policy("a b")
		worker.Abilities().Backend.Inherit(p.lineage())
		f.with("b", (*machine).restart)
		time.Sleep(time.Minute)
		changed := errors.New("the trainer has written its next step")
		err := p.Abilities().Backend.Reload(t.Context(), folder, func() error {
			f.send("b", "two")()
			time.Sleep(10 * time.Second) // both see the label of version 1
			require.Equal(t, "up stale", statesOf(p.fleet))
			require.Equal(t, "up stale", statesOf(worker.fleet))
			return changed
		})
		require.ErrorIs(t, err, changed)
		worker.Abilities().Backend.Inherit(p.lineage())
		require.Equal(t, "a:1=one", f.truth(p))
		require.Equal(t, "a:1=one", f.truth(worker))
		require.Empty(t, p.Abilities().Backend.Restarted(t.Context()), "one process gets one load")

		f.with("b", (*machine).restart)
		require.NoError(t, p.Abilities().Backend.Reload(t.Context(), folder, sameFiles))
		worker.Abilities().Backend.Inherit(p.lineage())
		require.Equal(t, "a:1=one b:1=one", f.truth(worker))
	})
}

func TestARestartAtAnyStepOfAReloadGivesNoWrongVersion(t *testing.T) {
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
		for step, hit := 1, true; hit; step++ {
			f.with("b", (*machine).restart)
			time.Sleep(5 * time.Second)
			left := step
			f.onRequest(func(m *machine, _ string) {
				if m != f.machines["b"] {
					return
				}
				left--
				if left == 0 {
					m.restart()
				}
			})
			_ = p.Abilities().Backend.Reload(t.Context(), folder, sameFiles) // the rows below show whether it has succeeded
			f.onRequest(nil)
			hit = left <= 0
			require.NotContains(t, f.truth(p), "first", "request %d", step)
			time.Sleep(5 * time.Second)
			if p.Abilities().Backend.Restarted(t.Context()) != nil {
				require.NoError(t, p.Abilities().Backend.Reload(t.Context(), folder, sameFiles))
			}
			require.Equal(t, "a:1=one b:1=one", f.truth(p), "request %d", step)
		}
	})
}

func TestAReloadLeavesTheWeightsOfOthersAlone(t *testing.T) {
	other := namedCheckpoint(t, "other")
	for name, change := range map[string]func(*testing.T, *farm){
		"the trainer has sent its next weights before its pause": func(_ *testing.T, f *farm) {
			f.with("a b", func(m *machine) { m.weights, m.label = "two", "2" })
		},
		"the trainer has started the servers with its next weights": func(_ *testing.T, f *farm) {
			f.with("a b", func(m *machine) { m.restart(); m.weights, m.root = "two", "folder-2" })
		},
		"another job has taken the servers, and then they restart": func(t *testing.T, f *farm) {
			second := f.policy("a b")
			require.Error(t, second.train(t.Context(), "0"))
			require.NoError(t, second.LoadWeights(t.Context(), other, "1"))
			time.Sleep(time.Minute)
			f.with("a b", (*machine).restart)
		},
	} {
		t.Run(name, func(t *testing.T) {
			afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
				change(t, f)
				time.Sleep(time.Minute)
				require.Error(t, p.Abilities().Backend.Reload(t.Context(), folder, sameFiles))
				f.with("a b", func(m *machine) { require.NotEqual(t, "one", m.weights) })
				require.Empty(t, f.truth(p))
			})
		})
	}
}

func TestALateAnswerWithTheLastLabelPreventsNoReload(t *testing.T) {
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
		r := p.fleet.all()[1]
		late, _ := p.fleet.lastObserved(r)
		require.NoError(t, p.LoadWeights(t.Context(), folder, "2"))
		p.fleet.observe(r, late)
		time.Sleep(time.Minute)
		require.Equal(t, "a:2=one b:2=one", f.truth(p))
		f.with("b", (*machine).restart)
		time.Sleep(time.Minute)
		require.Equal(t, []string{"http://b"}, p.Abilities().Backend.Restarted(t.Context()))
	})
}

func TestAReloadBringsBackAnAdapter(t *testing.T) {
	model := namedCheckpoint(t, "model")
	adapter := namedAdapter(t, model, "one")
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(t, build{labels: true}, "a")
		f.with("a", func(m *machine) { m.adapter = "mine" })
		cfg := Defaults()
		cfg.URL = "http://a"
		cfg.Model = "mine"
		cfg.TrustWeights = true
		p, err := newOver(f, cfg, scripted.NewChat())
		require.NoError(t, err)
		defer func() { require.NoError(t, p.Close()) }()
		require.NoError(t, p.Probe(t.Context()))
		require.NoError(t, p.train(t.Context(), "0"))
		require.NoError(t, p.LoadWeights(t.Context(), adapter, "1"))
		for _, startedWith := range []string{"mine", ""} {
			f.with("a", func(m *machine) { m.restart(); m.adapter = startedWith })
			time.Sleep(time.Minute)
			require.Empty(t, f.truth(p))
			require.NoError(t, p.Abilities().Backend.Reload(t.Context(), adapter, sameFiles))
			require.Equal(t, "a:1+mine=one", f.truth(p))
		}

		require.NoError(t, p.LoadWeights(t.Context(), model, "2"))
		require.NoError(t, p.LoadWeights(t.Context(), adapter, "3"))
		f.with("a", (*machine).restart)
		time.Sleep(time.Minute)
		require.ErrorContains(t, p.Abilities().Backend.Reload(t.Context(), adapter, sameFiles), "both the adapter and its base model")
	})
}

func TestAnUpdateFailsIfItsFolderChangesUnderIt(t *testing.T) {
	next := namedCheckpoint(t, "two")
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, _ string) {
		f.onRequest(func(_ *machine, path string) {
			if path == "/collective_rpc" {
				require.NoError(t, os.Chtimes(filepath.Join(next, weightfiles.Single), time.Time{}, time.Unix(int64(len(f.sampled)), 0)))
			}
		})
		require.NoError(t, os.Chtimes(filepath.Join(next, weightfiles.Single), time.Time{}, time.Unix(1<<30, 0)))
		require.ErrorIs(t, p.LoadWeights(t.Context(), next, "2"), weightfiles.ErrChanged)
		require.Empty(t, f.truth(p))
	})
}

func TestOnlyAnUpdateWhoseServersAreAwayIsWorthRepeating(t *testing.T) {
	afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
		for _, diesAt := range []string{"/v1/models", "/pause", "/update_weight_version", "/collective_rpc", "/resume"} {
			f.onRequest(func(m *machine, path string) { m.cut = m.cut || path == diesAt })
			err := p.LoadWeights(t.Context(), folder, "2")
			require.Equal(t, blame.Gone, blame.Of(err), "%s: %v", diesAt, err)
			f.onRequest(nil)
			f.with("a b", func(m *machine) { m.restart(); m.cut = false })
			require.NoError(t, p.LoadWeights(t.Context(), folder, "2"))
			time.Sleep(time.Minute)
			require.Equal(t, "a:2=one b:2=one", f.truth(p))
		}
		f.with("a b", func(m *machine) { m.labels = false })
		err := p.LoadWeights(t.Context(), folder, "3")
		require.ErrorIs(t, err, policy.ErrWeightsKept)
		require.NotEqual(t, blame.Gone, blame.Of(err))
	})
}
