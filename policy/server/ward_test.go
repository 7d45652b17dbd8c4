package server

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/client/weightfiles"
	"focus/rollout"
)

// illness is a fault of a machine that stays up.
type illness struct {
	// hits says which requests are affected. They get this status, or hang if it is 0.
	hits   func(path string) bool
	status int
	// delay, if it is set, ends each hang.
	delay  time.Duration
	healed chan struct{}
	heal   func()
}

func (ill *illness) serve(r *http.Request, deliver func() (*http.Response, error)) (*http.Response, error) {
	select {
	case <-ill.healed:
		return deliver()
	default:
	}
	if !ill.hits(r.URL.Path) {
		return deliver()
	}
	if ill.status != 0 {
		w := httptest.NewRecorder()
		w.WriteHeader(ill.status)
		return w.Result(), nil
	}
	var delayed <-chan time.Time
	if ill.delay > 0 {
		delayed = time.After(ill.delay)
	}
	answered := make(chan func() (*http.Response, error), 1)
	go func() { // like a real server, it also obeys a request whose client has left
		select {
		case <-ill.healed:
		case <-delayed:
		}
		response, err := deliver()
		answered <- func() (*http.Response, error) { return response, err }
	}()
	select {
	case answer := <-answered:
		return answer()
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// infect gives the illness to a machine, until the function that it returns is called.
func (f *farm) infect(host string, ill illness) (heal func()) {
	ill.healed = make(chan struct{})
	ill.heal = sync.OnceFunc(func() { close(ill.healed) })
	f.illnesses.Store(host, &ill)
	f.t.Cleanup(ill.heal)
	return ill.heal
}

func at(paths ...string) func(string) bool {
	return func(path string) bool { return slices.Contains(paths, path) }
}

func everywhere(string) bool { return true }

// fromRequest hits the nth request and all later ones. seen counts the requests.
func fromRequest(n int32, seen *atomic.Int32) func(string) bool {
	return func(string) bool { return seen.Add(1) >= n }
}

var (
	isLoad      = at("/collective_rpc", "/v1/load_lora_adapter")
	silence     = illness{hits: everywhere}
	stuckEngine = illness{hits: at("/v1/completions", "/pause", "/abort_requests")}
	hungLoad    = illness{hits: isLoad}
	lostMount   = illness{hits: isLoad, status: http.StatusInternalServerError}
)

// These are the ways in which a trainer updates the weights.
const (
	byFolder  = "folder"
	byAdapter = "adapter"
	bySending = "sending"
)

// ward is a training with an owner and a worker on the machines a, b and c. Like a job, it keeps asking for reloads.
type ward struct {
	*farm
	kind          string
	owner, worker *Policy
	// folders has the checkpoint of each step. Its weights have the name w and the number of the step.
	folders []string
	step    int
	// changing has an element while an update or a reload runs.
	changing chan struct{}
}

// checkpointsFor returns the folders for the steps of a ward.
func checkpointsFor(t *testing.T, kind string) (folders []string) {
	model, links := t.TempDir(), t.TempDir()
	// A checkpoint of one number is quick to read.
	const header = `{"model.layers.0.self_attn.o_proj.weight":{"dtype":"F32","shape":[1],"data_offsets":[0,4]}}`
	file := append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header+"1234"...)
	require.NoError(t, os.WriteFile(filepath.Join(model, weightfiles.Single), file, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(model, "config.json"), []byte("{}"), 0o644))
	for step := range 40 {
		name := fmt.Sprint("w", step)
		if kind == byAdapter {
			folders = append(folders, namedAdapter(t, model, name))
			continue
		}
		folders = append(folders, filepath.Join(links, name))
		require.NoError(t, os.Symlink(model, folders[step]))
	}
	return folders
}

// inWard runs a test in virtual time, after the first update.
func inWard(t *testing.T, name, kind string, folders []string, test func(*testing.T, *ward)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := &ward{farm: newFarm(t, build{labels: true}, "a b c"), kind: kind, folders: folders, changing: make(chan struct{}, 1)}
			if kind == byAdapter {
				w.model = "mine"
				w.with("a b c", func(m *machine) { m.adapter = "mine" })
			}
			w.owner = w.trained("a b c", "0")
			w.worker = w.policy("a b c")
			w.announce()
			w.update()
			var watching sync.WaitGroup
			watching.Go(func() { w.watch(t.Context()) })
			t.Cleanup(watching.Wait)
			test(t, w)
		})
	})
}

func (w *ward) announce() { w.worker.Abilities().Backend.Inherit(w.owner.lineage()) }

func (w *ward) watch(ctx context.Context) {
	can := w.owner.Abilities()
	for w.kind != bySending && sleep(ctx, 500*time.Millisecond) == nil {
		w.changing <- struct{}{}
		if can.Backend.Restarted(ctx) != nil {
			_ = can.Backend.Reload(ctx, w.folders[w.step], sameFiles) // the replies show whether it has succeeded
			w.announce()
		}
		<-w.changing
	}
}

// update makes the next step, and returns how long the trainer has waited for that.
func (w *ward) update() time.Duration {
	took, err := w.tryUpdate()
	require.NoError(w.t, err)
	return took
}

func (w *ward) tryUpdate() (took time.Duration, err error) {
	began := time.Now()
	w.changing <- struct{}{}
	defer func() { <-w.changing }()
	w.step++
	version := rollout.PolicyVersion(fmt.Sprint(w.step))
	w.paused(w.worker, "", func() {
		if w.kind == bySending {
			w.paused(w.owner, version, w.send("a b c", fmt.Sprint("w", w.step)))
		} else {
			err = w.owner.LoadWeights(w.t.Context(), w.folders[w.step], version)
		}
		w.announce()
	})
	return time.Since(began), err
}

// requireWorking fails unless exactly these hosts sample for the owner and for the worker, with the newest weights.
func (w *ward) requireWorking(hosts string) {
	w.t.Helper()
	var want []string
	for host := range strings.FieldsSeq(hosts) {
		version := fmt.Sprint(w.step)
		if w.kind == byAdapter {
			version += "+mine"
		}
		want = append(want, fmt.Sprintf("%s:%s=w%d", host, version, w.step))
	}
	require.Equal(w.t, strings.Join(want, " "), w.truth(w.owner), "the owner")
	require.Equal(w.t, strings.Join(want, " "), w.truth(w.worker), "the worker")
}

// requireQuickUpdates makes updates at several distances, none of which may wait for anything.
func (w *ward) requireQuickUpdates(working string) {
	w.t.Helper()
	for _, gap := range []time.Duration{0, time.Second, 20 * time.Second} {
		time.Sleep(gap)
		require.Less(w.t, w.update(), 100*time.Millisecond, "the update after %s", gap)
		w.requireWorking(working)
	}
}

// requireReturn fails unless all machines work again soon. Only a trainer that sends its weights must update for that.
func (w *ward) requireReturn() {
	w.t.Helper()
	time.Sleep(20 * time.Second)
	if w.kind == bySending {
		w.update()
	}
	w.requireWorking("a b c")
}

func (w *ward) warnings() (text string) {
	w.with("a", func(*machine) { text = w.notes.String() })
	return text
}

func without(host string) string { return strings.Replace("a b c", host, "", 1) }
