package server

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// servedModel is what the job samples from at present: the capabilities that all replicas share, and the newest
// weights. Each request reads it, so its fields are atomic and it has no lock.
type servedModel struct {
	// wantedMode is the kind of logprobs that the configuration names, if any. cacheSalt says that requests send the
	// version of the weights as cache salt.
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

// weights describes one set of weights that is, or has been, the newest on the servers.
type weights struct {
	// label is what the servers call the weights, and name is what the user calls them. Both may be empty.
	label, name string
	// first says that these are the weights that the probe has found, so their logprobs for the fixed text are known.
	first bool
	// training is set if a trainer says which weights are the newest. The label is then the trainer's name for them,
	// unless that name is empty. The fleet's lock guards the proofs in training.
	training *policy.Training
	// files is set if this policy has loaded the weights for a trainer.
	files update.Files
	// step counts the updates of a training. A reload leaves it as it is.
	step int
	// unchanged returns an error if the folder of the weights has changed. It is nil once it is known that a reload
	// cannot restore them. The fleet's lock guards it.
	unchanged func() error
	// awaited says that a request for these weights has found no server. The fleet's lock guards it.
	awaited bool
}

// namedAdapter returns the adapter that a trainer has named last, or "". It takes the place of [Config.Model].
func (sv *servedModel) namedAdapter() string {
	if name := sv.adapter.Load(); name != nil {
		return *name
	}
	return ""
}

// version returns the version of the newest weights.
func (sv *servedModel) version() rollout.PolicyVersion {
	w := sv.newest.Load()
	return sv.versionOf(w, w.label)
}

// versionOf returns the version that a row records for a server's label, while w are the newest weights. It has the
// form NAME or NAME+ADAPTER. For weights without a name it is the name of the model.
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

// setTrainerVersion gives all tokens of a part the version of the trainer's weights w. The caller has checked the
// proof for them.
func (sv *servedModel) setTrainerVersion(w *weights, part *dialect.Piece) {
	part.Spans = []rollout.VersionSpan{{Version: sv.versionOf(w, w.label), End: len(part.IDs)}}
}

// salt returns the cache salt for requests to the weights w, or "" if none is sent.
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

// mode returns whether the servers' logprobs are raw or processed: as measured, or else as configured, or else raw.
func (sv *servedModel) mode() rollout.LogprobMode {
	return cmp.Or(sv.common.Load().Mode, sv.wantedMode, rollout.LogprobsRaw)
}

// modeFor returns the kind of the logprobs that the replica gives with these sampling parameters.
func (sv *servedModel) modeFor(r *replica, sp rollout.SamplingParams) rollout.LogprobMode {
	tempers := r.probeResult.Load().id.Dialect.Tempers
	switch mode := sv.mode(); {
	case slices.Contains(sp.Arrays, rollout.ArraySamplingMask):
		return rollout.LogprobsProcessed // a reply with a sampling mask always has processed logprobs
	case tempers && sp.TopLogprobs > 0 && sp.Truncates():
		return rollout.LogprobsProcessed // such a server takes the top logprobs from a sampling mask
	case mode == rollout.LogprobsRaw, !tempers:
		return mode
	case sp.Temperature == 0, sp.TopK == 1, sp.Temperature == 1 && sp.Truncates():
		// This server applies the temperature but no truncation. Greedy sampling and a temperature of 1 leave
		// the model's logprobs as they are.
		return rollout.LogprobsRaw
	case sp.Truncates():
		// With temperature 0.7 and top-p 0.9, this server's logprobs include the temperature but not the truncation.
		// So they match neither the model nor the sampler.
		return rollout.LogprobsTempered
	}
	return rollout.LogprobsProcessed
}
