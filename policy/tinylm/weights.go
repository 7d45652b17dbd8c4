package tinylm

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sync"

	"focus/internal/client/hub"
	"focus/internal/client/weightfiles"
	"focus/policy"
	"focus/policy/internal/checkpoint"
	"focus/rollout"
)

// weights are one version of the model. Each version has its own engine, so no prefix cache outlives its weights.
type weights struct {
	engine   *Engine
	version  rollout.PolicyVersion
	requests *sync.WaitGroup
}

// use returns the present weights. Their engine runs until the caller calls requests.Done.
func (p *Policy) use() *weights {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.weights.requests.Add(1)
	return p.weights
}

func (p *Policy) present() *weights {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.weights
}

// LoadWeights replaces the policy's weights with a checkpoint folder of the same model, or with a LoRA adapter whose base
// model is on this machine. Running requests end with the old weights, and LoadWeights waits for them. After an error
// the old weights stay.
func (p *Policy) LoadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	m, err := p.successor(folder, version)
	if err != nil {
		return fmt.Errorf("%w; %w", err, policy.ErrWeightsKept)
	}
	old := p.Engine()
	engine, err := newEngine(m, old.opts, old.prefix.size)
	if err != nil {
		return err
	}
	scores, err := engine.Score(ctx, []int32{0, 0})
	if err == nil && (math.IsNaN(float64(scores[1])) || math.IsInf(float64(scores[1]), 0)) {
		err = fmt.Errorf("checkpoint %s gives logprobs that are not finite: the training has diverged; %w", folder, policy.ErrWeightsKept)
	}
	// After an error the new engine is closed below, and otherwise the old one.
	unused := &weights{engine: engine, version: version, requests: new(sync.WaitGroup)}
	p.mu.Lock()
	if p.closed {
		err = ErrClosed
	}
	if err == nil {
		p.weights, unused = unused, p.weights
	}
	p.mu.Unlock()
	unused.requests.Wait()
	return errors.Join(err, unused.engine.Close())
}

// rename gives the present weights another name.
func (p *Policy) rename(version rollout.PolicyVersion) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.weights = &weights{p.weights.engine, version, p.weights.requests}
}

// successor loads a checkpoint, and returns an error unless it can replace the current model.
func (p *Policy) successor(folder string, version rollout.PolicyVersion) (*Model, error) {
	if err := checkpoint.CheckVersion(version); err != nil {
		return nil, err
	}
	c, err := checkpoint.Open(folder)
	if err != nil {
		return nil, err
	}
	if err := c.SameVocabulary(p.Decode); err != nil {
		return nil, err
	}
	folders, err := hub.Folders(folder)
	if err != nil {
		return nil, err
	}
	if weightfiles.IsAmbiguous(folders) {
		return nil, fmt.Errorf("checkpoint %s has %s, and an index of other files: delete the older of the two", folders.Of(weightfiles.Single), weightfiles.Single)
	}
	m, err := p.loader.load(folders, nil)
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", folder, err)
	}
	want, got := p.Engine().model.Config, m.Config
	got.EOS, got.Tied = want.EOS, want.Tied // trainers change these two settings, so ignore them
	if !reflect.DeepEqual(want, got) {
		return nil, fmt.Errorf("checkpoint %s is another model: it has %+v, and the policy has %+v", folder, got, want)
	}
	return m, nil
}
