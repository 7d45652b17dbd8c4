package truth

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/stretchr/testify/require"
)

// checkpoint is what a trainer keeps through a kill.
type checkpoint struct {
	// weights has the folder of each version. A version is the number of its step, so a rollback uses names twice.
	weights []string
	tasks   []string
	own     ownTasks
	state   json.RawMessage
}

// train plays the training to its end, and returns the tasks that its last weights were trained on.
func (tr *training) train() []string {
	saved := checkpoint{weights: []string{tr.stable.first}}
	for {
		tr.startJob("job", "--version=0", fmt.Sprint("--max-staleness=", tr.Staleness))
		tr.url = tr.job.address("http")
		tasks, err := tr.trainFrom(&saved)
		if tr.killed.Load() != tr.job {
			require.NoError(tr.t, err)
		}
		if err == nil {
			return tasks
		}
		<-tr.job.ended
		tr.t.Logf("back to version %d", len(saved.weights)-1)
	}
}

// trainFrom goes on from a checkpoint until the tasks run out, or until a call fails because the job was killed.
func (tr *training) trainFrom(saved *checkpoint) (tasks []string, err error) {
	err = tr.restore(saved)
	now := checkpoint{weights: slices.Clone(saved.weights), tasks: slices.Clone(saved.tasks), own: saved.own}
	for err == nil {
		err = tr.trainStep(&now, saved)
	}
	if r, ok := errors.AsType[refusal](err); ok && r.status == http.StatusGone {
		return now.tasks, nil
	}
	return nil, err
}

// restore gives a new job the state and the weights of a checkpoint. The first checkpoint gets its state from the job.
func (tr *training) restore(saved *checkpoint) error {
	_, err := tr.call("GET", "job", nil)
	if err != nil {
		return err
	}
	if saved.state == nil {
		saved.state, err = tr.call("GET", "state", nil)
		return err
	}
	_, err = tr.call("PUT", "state", saved.state)
	if err != nil {
		return err
	}
	return tr.loadWeights(saved.weights)
}

// trainStep takes a batch and updates the weights. It saves a checkpoint after about half of the steps,
// so that a kill rolls some steps back.
func (tr *training) trainStep(now, saved *checkpoint) error {
	tr.drawFaults()
	batch, err := tr.call("POST", "batch", object{"groups": groupsOfBatch})
	if err != nil {
		return err
	}
	rows := readRows(tr.t, bytes.NewReader(batch))
	tr.t.Logf("version %d gets %q", len(now.weights)-1, tasksOf(rows))
	tr.check(rows, now.weights)
	now.own = tr.checkOwn(rows, now.own)
	now.tasks = append(now.tasks, tasksOf(rows)...)
	now.weights = append(now.weights, tr.newWeights())

	update := oneOf(tr.rng, tr.loadWeights, tr.moveWeights)
	err = update(now.weights)
	if err != nil || tr.rng.IntN(2) == 0 {
		return err
	}
	state, err := tr.call("GET", "state", nil)
	if err != nil {
		return err
	}
	tr.checkState(state, now.tasks)
	tr.checkOwnState(state, now.own)
	*saved = checkpoint{weights: slices.Clone(now.weights), tasks: slices.Clone(now.tasks), own: now.own, state: state}
	return nil
}

func (tr *training) call(method, route string, request any) ([]byte, error) {
	return call(tr.ctx, method, tr.url+"/v1/"+route, request)
}

func (tr *training) newWeights() string {
	tr.steps++
	folder := filepath.Join(tr.dir, fmt.Sprint("weights-", tr.steps))
	writeModel(tr.t, folder, tr.steps, tr.Step)
	return folder
}

// loadWeights lets the job load the last of the weights. An update in which two replicas fail may end with an error.
func (tr *training) loadWeights(weights []string) error {
	for {
		tr.t.Logf("the job loads %s as version %d", filepath.Base(weights[len(weights)-1]), len(weights)-1)
		before := tr.faults.Load()
		_, err := tr.call("POST", "weights", object{"path": weights[len(weights)-1], "version": strconv.Itoa(len(weights) - 1)})
		if !errors.As(err, new(refusal)) || tr.faults.Load() < before+2 {
			return err
		}
	}
}

// moveWeights gives the servers the last of the weights in a pause, as verl does. It gives them no label.
func (tr *training) moveWeights(weights []string) error {
	tr.t.Logf("the trainer moves %s as version %d", filepath.Base(weights[len(weights)-1]), len(weights)-1)
	if _, err := tr.call("POST", "pause", nil); err != nil {
		return err
	}
	for _, r := range tr.replicas {
		if !r.unreachable.Load() {
			require.NoError(tr.t, r.process.Load().load(tr.ctx, weights[len(weights)-1]))
		}
		if r != tr.stable && tr.rng.IntN(6) == 0 {
			tr.t.Logf("%s: restart in the pause", r.URL)
			r.restart()
		}
	}
	_, err := tr.call("POST", "resume", object{"version": strconv.Itoa(len(weights) - 1)})
	return err
}
