package policy

import (
	"context"
	"time"

	"focus/internal/client/sampler"
	"focus/rollout"
)

// Backend manages the inference backend of a policy: its servers, or its local engine, and the weights that they hold.
// It is safe for concurrent use.
//
// A backend that has only some of the methods embeds [UnimplementedBackend]. A wrapper embeds the Backend that it wraps,
// and overrides what it changes.
//
// The usual order of the calls is:
//
//  1. [Abilities.Probe].
//  2. Before the first request: GuardUpdates, and then Train in a training, FixWeights for a teacher, or Inherit in a
//     process that joins a running job.
//  3. For each update of the weights, one of these:
//     LoadWeights, if the weights are in a folder;
//     Pause, SetAdapter if there is an adapter, SetVersion, CheckUpdate and resume, if the trainer moves them itself;
//     Pause, Inherit and resume, if another process has updated the same servers.
//     UpdateMetrics then describes the update.
//  4. Between updates, and never during a Pause: Restarted, and Reload if that has named a server.
//  5. [Abilities.Close].
//
// LoadWeights can also come before the probe and before GuardUpdates, because a server that was left paused would not
// answer a probe: a resumed job repeats an update that was cut off, and `focus weights` probes nothing. SetVersion also
// comes without a Pause before the first request, to name the weights with which a training or a worker begins.
//
// Servers, Samplers, Lineage, PausedTime and Share may be called at any time after the probe.
type Backend interface {
	// GuardUpdates makes each later LoadWeights and Reload call check before each request that changes a server. After an
	// error of check, that request is not sent. It is for a caller that can lose its servers to another process.
	GuardUpdates(check func() error)
	// Train gives a trainer the say over the weights. From then on a server works only with proof that its process took
	// the last LoadWeights, or was there for the whole Pause before the last SetVersion. The present weights get this
	// version, if it is not empty. The error says that they are left from an earlier training: sample nothing before an
	// update.
	Train(ctx context.Context, version rollout.PolicyVersion) error
	// FixWeights makes the policy a teacher. From then on it returns scores only from servers that have just shown their
	// weights to be those of the start.
	FixWeights()
	// Inherit takes over the Lineage of another policy.
	Inherit(lineage Lineage)

	// LoadWeights replaces the weights by those in a checkpoint folder, and names them.
	// Requests may run meanwhile. Those that begin after it has returned nil get the new weights.
	LoadWeights(ctx context.Context, checkpoint string, version rollout.PolicyVersion) error
	// Pause returns when the servers work on no request, and sends none until resume is called.
	// Replies that it has interrupted then go on.
	Pause(ctx context.Context) (resume func(), err error)
	// SetAdapter names the LoRA adapter that samples from now on. A server that lacks the adapter gets no work.
	// After an error, sample nothing before an update.
	SetAdapter(name string) error
	// SetVersion names the weights. Requests that begin after it record this version.
	SetVersion(version rollout.PolicyVersion) error
	// CheckUpdate examines weights that a trainer has moved itself. An error proves that the servers do not all have the
	// same weights.
	CheckUpdate() error
	// UpdateMetrics returns what the last LoadWeights or CheckUpdate has measured, by the names of a batch's metrics.
	UpdateMetrics() map[string]float64

	// Restarted returns the URLs of the servers that answer, and that a restart has cost a trainer's weights. Once
	// a request waits, it also returns those that a job with the same checkpoint has used until it was closed. A server
	// that has failed in an update is returned whenever Reload should try it again.
	Restarted(ctx context.Context) []string
	// Reload gives those servers the checkpoint of the last LoadWeights again, while the others work. A server gets work
	// only if unchanged returns nil after it has read the files. It does not wait for a sick server: it returns the
	// error of an outage, and a later call has the result.
	Reload(ctx context.Context, checkpoint string, unchanged func() error) error

	// Servers returns the state and the counts of each server, also of those that have left. managed is false for a
	// backend that never has servers, such as the local engine. It stays true while the list is empty.
	Servers() (servers []Server, managed bool)
	// Samplers returns the servers that get work, for the tests of focus doctor. After nil, it tests the policy itself.
	Samplers(ctx context.Context) []sampler.Server
	// Lineage returns what the policy knows about the weights of its servers.
	Lineage() Lineage
	// PausedTime returns a clock that says for how long pauses and updates have held back requests so far. That time
	// counts towards no time limit of a request or a search. If the clock is nil, a job measures its pauses itself: it
	// holds back new requests, and waits for the running ones before it calls Pause.
	PausedTime() func() time.Duration
	// Share says which part of the servers this process has, from 0 to 1, when several use them. It applies
	// to their slots, their caches and the limit of connections. byURL has the servers whose part is
	// another one. At least one request can always run.
	Share(part float64, byURL map[string]float64)
}

// Control returns the Backend, or an [UnimplementedBackend] if the policy has none.
func (a Abilities) Control() Backend {
	if a.Backend == nil {
		return UnimplementedBackend{}
	}
	return a.Backend
}

// HasServers reports whether the policy manages servers, also if it has none at the moment.
func (a Abilities) HasServers() bool {
	_, managed := a.Control().Servers()
	return managed
}

// ListServers returns the list of [Backend.Servers].
func (a Abilities) ListServers() []Server {
	servers, _ := a.Control().Servers()
	return servers
}

// UnimplementedBackend is a [Backend] that can do nothing. Embed it, and write the methods that your policy has.
type UnimplementedBackend struct{}

// GuardUpdates does nothing.
func (UnimplementedBackend) GuardUpdates(func() error) {}

// Train returns [ErrUnimplemented].
func (UnimplementedBackend) Train(context.Context, rollout.PolicyVersion) error {
	return ErrUnimplemented
}

// FixWeights does nothing.
func (UnimplementedBackend) FixWeights() {}

// Inherit does nothing.
func (UnimplementedBackend) Inherit(Lineage) {}

// LoadWeights returns [ErrUnimplemented].
func (UnimplementedBackend) LoadWeights(context.Context, string, rollout.PolicyVersion) error {
	return ErrUnimplemented
}

// Pause returns [ErrUnimplemented].
func (UnimplementedBackend) Pause(context.Context) (func(), error) { return nil, ErrUnimplemented }

// SetAdapter returns [ErrUnimplemented].
func (UnimplementedBackend) SetAdapter(string) error { return ErrUnimplemented }

// SetVersion returns [ErrUnimplemented].
func (UnimplementedBackend) SetVersion(rollout.PolicyVersion) error { return ErrUnimplemented }

// CheckUpdate finds no fault.
func (UnimplementedBackend) CheckUpdate() error { return nil }

// UpdateMetrics returns nil.
func (UnimplementedBackend) UpdateMetrics() map[string]float64 { return nil }

// Restarted returns nil.
func (UnimplementedBackend) Restarted(context.Context) []string { return nil }

// Reload returns [ErrUnimplemented].
func (UnimplementedBackend) Reload(context.Context, string, func() error) error {
	return ErrUnimplemented
}

// Servers says that the backend manages none.
func (UnimplementedBackend) Servers() (servers []Server, managed bool) { return nil, false }

// Samplers returns nil.
func (UnimplementedBackend) Samplers(context.Context) []sampler.Server { return nil }

// Lineage returns the zero Lineage.
func (UnimplementedBackend) Lineage() Lineage { return Lineage{} }

// PausedTime returns nil.
func (UnimplementedBackend) PausedTime() func() time.Duration { return nil }

// Share does nothing.
func (UnimplementedBackend) Share(float64, map[string]float64) {}
