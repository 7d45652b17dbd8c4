package server

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/internal/client/hub"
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

// newProbe returns a probe that begins with what is known about the replica, so that single steps can be repeated.
func (pb *prober) newProbe(r *replica) *probe {
	return &probe{probeResult: *r.probeResult.Load(), cfg: &pb.cfg, model: pb.model, served: pb.served, sender: pb.sender, fleet: pb.fleet, r: r}
}

// withAddress puts the address of a replica in front of an error about it.
func (pb *prober) withAddress(r *replica, err error) error {
	return fmt.Errorf("%s %s: %w", strings.TrimSpace(pb.cfg.Dialect+" server"), r.conn.Name, err)
}

// commonCapabilities returns the capabilities of one replica with the newest weights, with Window and Score lowered to
// what all these replicas can do. It fails if a replica does not match the result. If the labels have no order, the
// label of most replicas counts as the newest, and in a tie the first replica decides.
func (pb *prober) commonCapabilities(ready []*replica) (*Capabilities, error) {
	votes := map[string]int{}
	for _, r := range ready {
		votes[r.probeResult.Load().Weights]++
	}
	newest := ready[0].probeResult.Load()
	for _, r := range ready {
		found := r.probeResult.Load()
		// One server with v3 wins over five with v2, because those five have missed an update.
		newer := olderThan(newest.Weights, found.Weights)
		older := olderThan(found.Weights, newest.Weights)
		if newer || !older && votes[found.Weights] > votes[newest.Weights] {
			newest = found
		}
	}
	s := newest.Capabilities
	for _, r := range ready {
		found := r.probeResult.Load()
		s.Window = min(s.Window, found.Window)
		s.Score = s.Score && found.Score
		want := s
		if newest.label.Trained { // a training can leave any weights under any name
			want.Loaded.Logprobs = nil
		}
		if err := found.checkMatches(&want); err != nil {
			return nil, pb.withAddress(r, err)
		}
	}
	return &s, nil
}

// servedTokenizer asks the servers in turn for their model, and finds the tokenizer of the first one that answers.
func (pb *prober) servedTokenizer(ctx context.Context) (name, folder string, err error) {
	for _, r := range pb.fleet.all() {
		p := pb.newProbe(r)
		if identifyErr := p.step(ctx, p.identify); identifyErr != nil {
			err = cmp.Or(err, pb.withAddress(r, identifyErr))
			continue
		}
		var why error
		for _, name := range slices.Compact(slices.DeleteFunc(p.id.Sources, func(s string) bool { return s == "" || s == "." })) {
			if name == dialect.Embedded {
				return name, "", nil
			}
			folder, err := hub.Tokenizer(ctx, name, pb.cfg.Notice, pb.cfg.Warnings)
			if err == nil {
				_, err = os.Stat(filepath.Join(folder, "tokenizer.json"))
			}
			if err == nil {
				return name, folder, nil
			}
			why = cmp.Or(why, err)
		}
		return "", "", fmt.Errorf("tokenizer: server %s has the model %q, whose tokenizer was not found (%w); set tokenizer to its folder or its name on Hugging Face", r.conn.Name, p.Model, why)
	}
	return "", "", err
}

// checkArrays implements [policy.Abilities.CheckArrays]. It asks each working server for a short reply with the arrays
// that the sampling parameters name, such as routed experts, and with their top logprobs.
func (pb *prober) checkArrays(ctx context.Context, sp rollout.SamplingParams) error {
	for _, r := range pb.fleet.all() {
		p := pb.newProbe(r)
		if p.Engine == "" || !pb.fleet.works(r) {
			continue
		}
		err := cmp.Or(p.checkGivesArrays(sp), p.checkTopK(sp), pb.served.checkTop(r, sp))
		if err == nil && p.hosted() {
			err = p.id.Dialect.Accepts(sp)
		}
		if err == nil && (len(sp.Arrays) > 0 || sp.TopLogprobs > 0) {
			p.prompt = rollout.NewTokens(pb.model.chat().Encode("Count: 1 2 3")...)
			req := p.greedyRequest(2)
			req.Sampling = sp
			err = p.step(ctx, func(ctx context.Context) error {
				_, err := p.sendShort(ctx, req)
				return p.withTopLimitAdvice(err, sp.TopLogprobs)
			})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", r.conn.Name, err)
		}
	}
	return nil
}
