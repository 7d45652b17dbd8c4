package rundir

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"focus/dataset"
	"focus/rollout"
)

// The embedded policy has no address, so new weights reach it through files in its run's folder.
const (
	weightsName  = "weights.json"
	offerName    = "weights-*.offer"
	answerSuffix = ".answer"
)

// Weights are the last weights of a run in which they have changed.
type Weights struct {
	Version rollout.PolicyVersion `json:"version"`
	// Checkpoint is their absolute folder. It is empty if the run did not load them itself.
	Checkpoint string `json:"checkpoint,omitempty"`
}

// ReadWeights returns the zero value for a run whose weights have not changed.
func ReadWeights(dir string) (Weights, error) { return readWeights(filepath.Join(dir, weightsName)) }

func readWeights(path string) (w Weights, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return w, nil
	}
	if err != nil {
		return w, err
	}
	if json.Unmarshal(text, &w) != nil {
		return w, fmt.Errorf("%s is damaged", path)
	}
	return w, nil
}

// Write records the weights in the run.
func (w Weights) Write(claim *Claim, dir string) error {
	return w.write(claim, filepath.Join(dir, weightsName))
}

func (w Weights) write(claim *Claim, path string) error {
	text, err := json.Marshal(w)
	if err != nil {
		return err
	}
	return dataset.WriteFile(claim, path, text)
}

// Offer asks the process that writes the run in dir to load the weights, and waits for its answer.
func (w Weights) Offer(ctx context.Context, dir string) error {
	errNoJob := fmt.Errorf("no job is running in %q", dir)
	if dir == "" || !Running(dir) {
		return errNoJob
	}
	offer := filepath.Join(dir, "weights-"+rand.Text()+".offer")
	defer func() { // one of the two files is already gone
		_ = os.Remove(offer)
		_ = os.Remove(offer + answerSuffix)
	}()
	if err := w.write(nil, offer); err != nil {
		return err
	}
	for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
		running := Running(dir) // before the answer is read, which may come just before the end
		answer, err := os.ReadFile(offer + answerSuffix)
		switch {
		case len(answer) > 0:
			return errors.New(string(answer))
		case !errors.Is(err, fs.ErrNotExist):
			// An empty answer means that the weights are loaded, and err is nil then.
			return err
		case !running:
			return errNoJob
		}
	}
	return ctx.Err()
}

// TakeOffers answers each [Weights.Offer] in dir with the result of load.
func TakeOffers(dir string, load func(Weights) error) error {
	names, err := fs.Glob(os.DirFS(dir), offerName)
	for _, name := range names {
		offer := filepath.Join(dir, name)
		answer := ""
		w, refusal := readWeights(offer)
		if os.Remove(offer) != nil {
			continue // it was withdrawn
		}
		if refusal == nil {
			refusal = load(w)
		}
		if refusal != nil {
			answer = refusal.Error()
		}
		err = errors.Join(err, dataset.WriteFile(nil, offer+answerSuffix, []byte(answer)))
	}
	return err
}
