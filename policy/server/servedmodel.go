package server

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// servedModel is what the job samples from at present: the capabilities that all replicas share, and the newest
// weights. Each request reads it, so its fields are atomic and it has no lock.
type servedModel struct {
	// wantedMode is [Config.LogprobMode], and cacheSalt is [Config.CacheSalt].
	wantedMode rollout.LogprobMode
	cacheSalt  bool

	// Only the ledger writes the next four fields, so they change together with the states of the replicas.

	// common has the capabilities that every replica must match.
	common atomic.Pointer[Capabilities]
	newest atomic.Pointer[weights]
	// adapter is the name of the LoRA adapter that a trainer has named last; nil if it has named none.
	adapter atomic.Pointer[string]
	// probed says that [Policy.Probe] has succeeded, so the replicas are watched.
	probed atomic.Bool

	// weightChanges counts the moments at which the weights can have changed: updates, and ends of pauses.
	weightChanges atomic.Int64
	// refusesStops says that a server has no tokenizer, or has refused a request because of its stop strings.
	refusesStops atomic.Bool
}

// newServedModel returns what the configuration says about the servers before any probe.
func newServedModel(cfg Config) *servedModel {
	sv := &servedModel{wantedMode: cfg.LogprobMode, cacheSalt: cfg.CacheSalt}
	sv.common.Store(&Capabilities{Model: cfg.Model, Window: cfg.Window, Echo: true})
	sv.newest.Store(&weights{name: cfg.Version})
	return sv
}

// weights are the newest weights of the pool.
type weights struct {
	// label is what the servers call them, and name what the user does. Both may be empty.
	label, name string
	// first says that the probe has found them, so that their logprobs are known.
	first bool
	// training is set if a trainer says which weights are the newest. Then label is the name, unless
	// that is empty. The fleet's lock guards its proofs.
	training *policy.Training
}

// namedAdapter returns the adapter that a trainer has named last, or "". It takes the place of [Config.Model].
func (sv *servedModel) namedAdapter() string {
	if name := sv.adapter.Load(); name != nil {
		return *name
	}
	return ""
}

// version names the newest weights.
func (sv *servedModel) version() rollout.PolicyVersion {
	w := sv.newest.Load()
	return sv.versionOf(w, w.label)
}

// versionOf returns the version for a server's label: NAME or NAME+ADAPTER, and the model for
// weights without a name.
func (sv *servedModel) versionOf(w *weights, label string) rollout.PolicyVersion {
	s := sv.common.Load()
	switch {
	case label == w.label && w.name != "":
		// The user's name is only for the newest weights. A span with another label keeps that label.
		label = w.name
	case label == "":
		return rollout.PolicyVersion(s.Model)
	}
	if s.Adapter != "" && !strings.HasSuffix(label, "+"+s.Adapter) {
		label += "+" + s.Adapter
	}
	return rollout.PolicyVersion(label)
}

// setTrainerVersion gives a proven part the trainer's version.
func (sv *servedModel) setTrainerVersion(w *weights, part *dialect.Piece) {
	part.Spans = []rollout.VersionSpan{{Version: sv.versionOf(w, w.label), End: len(part.IDs)}}
}

// salt returns the cache salt for requests to w, or "".
func (sv *servedModel) salt(w *weights) string {
	if !sv.cacheSalt || w.label == "" && w.name == "" {
		return ""
	}
	if w.training != nil {
		// A trainer can use a name twice, and the second weights must not read the cache of the first.
		return dialect.Salt(sv.versionOf(w, w.label) + rollout.PolicyVersion(w.training.Update))
	}
	return dialect.Salt(sv.versionOf(w, w.label))
}

// mode returns the kind of the servers' logprobs.
func (sv *servedModel) mode() rollout.LogprobMode {
	return cmp.Or(sv.common.Load().Mode, sv.wantedMode, rollout.LogprobsRaw)
}

// modeFor returns the kind of the logprobs that r gives with these sampling parameters.
func (sv *servedModel) modeFor(r *replica, sp rollout.SamplingParams) rollout.LogprobMode {
	switch mode := sv.mode(); {
	case slices.Contains(sp.Arrays, rollout.ArraySamplingMask):
		return rollout.LogprobsProcessed // they come with the mask
	case mode == rollout.LogprobsRaw, !r.probeResult.Load().id.Dialect.Tempers:
		return mode
	case sp.Temperature == 0, sp.TopK == 1, sp.Temperature == 1 && sp.Truncates():
		// This server applies the temperature but no truncation. Greedy sampling and a temperature of 1 leave
		// the model's logprobs as they are.
		return rollout.LogprobsRaw
	case sp.Truncates():
		// With temperature 0.7 and top-p 0.9, they are neither those of the model nor those of the sampler.
		return rollout.LogprobsTempered
	}
	return rollout.LogprobsProcessed
}
