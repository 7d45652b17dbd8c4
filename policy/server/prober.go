package server

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/internal/hub"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// prober finds out what servers are and what they can do, and compares that with the configuration. It keeps no state:
// each [probe] leaves its result with its replica.
type prober struct {
	cfg    Config
	model  *localModel
	served *servedModel
	sender *sender
	fleet  *fleet
}

// newProbe begins with what is known about r, so that single steps can be repeated.
func (pb *prober) newProbe(r *replica) *probe {
	return &probe{probeResult: *r.probeResult.Load(), cfg: &pb.cfg, model: pb.model, served: pb.served, sender: pb.sender, fleet: pb.fleet, r: r}
}

// withAddress adds the address to an error of a probe.
func (pb *prober) withAddress(r *replica, err error) error {
	return fmt.Errorf("%s %s: %w", strings.TrimSpace(pb.cfg.Dialect+" server"), r.conn.Name, err)
}

// commonCapabilities returns what all replicas can do, with the newest weights. If the labels have no order,
// those of most replicas count as the newest, and then those of the first.
func (pb *prober) commonCapabilities(ready []*replica) (*Capabilities, error) {
	votes := map[string]int{}
	for _, r := range ready {
		votes[r.probeResult.Load().Weights]++
	}
	newest := ready[0].probeResult.Load()
	for _, r := range ready {
		o := r.probeResult.Load()
		// One server with v3 wins over five with v2: they are the ones that have missed an update.
		newer := olderThan(newest.Weights, o.Weights)
		older := olderThan(o.Weights, newest.Weights)
		if newer || !older && votes[o.Weights] > votes[newest.Weights] {
			newest = o
		}
	}
	s := newest.Capabilities
	for _, r := range ready {
		o := r.probeResult.Load()
		s.Window = min(s.Window, o.Window)
		s.Score = s.Score && o.Score
		want := s
		if newest.label.Trained { // a training can leave any weights under any name
			want.Loaded.Logprobs = nil
		}
		if err := o.checkMatches(&want); err != nil {
			return nil, pb.withAddress(r, err)
		}
	}
	return &s, nil
}

// servedTokenizer finds the tokenizer of the model that the first server with an answer names.
func (pb *prober) servedTokenizer(ctx context.Context) (name, folder string, err error) {
	for _, r := range pb.fleet.all() {
		b := pb.newProbe(r)
		if identifyErr := b.step(ctx, b.identify); identifyErr != nil {
			err = cmp.Or(err, pb.withAddress(r, identifyErr))
			continue
		}
		var why error
		for _, name := range slices.Compact(slices.DeleteFunc(b.id.Sources, func(s string) bool { return s == "" || s == "." })) {
			if name == dialect.Embedded {
				return name, "", nil
			}
			folder, err := hub.Tokenizer(ctx, name, pb.cfg.Notice)
			if err == nil {
				_, err = os.Stat(filepath.Join(folder, "tokenizer.json"))
			}
			if err == nil {
				return name, folder, nil
			}
			why = cmp.Or(why, err)
		}
		return "", "", fmt.Errorf("tokenizer: server %s has the model %q, whose tokenizer was not found (%w); set tokenizer to its folder or its name on Hugging Face", r.conn.Name, b.Model, why)
	}
	return "", "", err
}

// checkArrays asks each server that works for a short reply with the arrays.
func (pb *prober) checkArrays(ctx context.Context, sp rollout.SamplingParams) error {
	for _, r := range pb.fleet.all() {
		b := pb.newProbe(r)
		if b.Engine == "" || !pb.fleet.works(r) {
			continue
		}
		err := cmp.Or(b.checkGivesArrays(sp), b.checkTopK(sp))
		if err == nil && len(sp.Arrays) > 0 {
			b.prompt = rollout.NewTokens(pb.model.chat().Encode("Count: 1 2 3")...)
			o := b.greedy(2)
			o.Sampling = sp
			err = b.step(ctx, func(ctx context.Context) error {
				_, err := b.ask(ctx, o)
				return err
			})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", r.conn.Name, err)
		}
	}
	return nil
}
