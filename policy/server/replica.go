package server

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
)

// replica is one server, with all its data-parallel ranks: all that is behind one address.
type replica struct {
	conn        *dialect.Conn
	probeResult atomic.Pointer[probeResult]
	repeats     repeats
	query       weightsQuery
	// samplerError is set once the replica has sampled tokens that contradict their logprobs. All its replies then
	// fail with this error.
	samplerError atomic.Pointer[policy.Error]
	// undecidedReplies counts the replies with unlikely tokens that wait until the replica's sampler is cleared or
	// proven wrong.
	undecidedReplies atomic.Int32

	requests, failed, prompted, cached, generated atomic.Int64
	// identityChecks counts the checks of a teacher's weights that have begun on the replica.
	identityChecks atomic.Int64
	// observedAt is the time at which the replica last showed its weights, in Unix nanoseconds.
	observedAt atomic.Int64
	// failureStreak counts the requests in a row that have failed.
	failureStreak atomic.Int64
	// aborted says that the server has ended a reply early, so it may be paused. asksPause says that one request is
	// asking the server about that, so the others need not.
	aborted, asksPause atomic.Bool
	// paused says that the last request found the server paused.
	paused atomic.Bool
	// ignored says that no pause and no update waits for an answer of the replica. The fleet sets it.
	ignored atomic.Bool
	// running has the function that cancels each open request, by its id.
	running sync.Map

	pictureCache pictureCache

	// The fleet's lock guards the remaining fields. Only the fleet and its ledger use them.

	// ranks has each rank that the replica has ever had.
	ranks []*rank
	// down says why the replica is down; nil if it is not.
	down error
	// banned says why the replica is known to have another model than the teacher that the job began with; nil
	// otherwise.
	banned error
	// left says that the replica is not in the list of servers any more.
	left bool
	// missedUpdate says that the replica was down during an update, and that its label cannot show whether it has the
	// new weights.
	missedUpdate bool
	ejections    int64
	// observed is the replica's last known state. observedUnder are the weights that were the newest at that time.
	observed      observedState
	observedUnder *weights
	// atUpdate is the replica's state at the trainer's last update; nil if it did not answer.
	atUpdate *observedState
	// takenOver says that another training has replaced the weights of the trainer's last update.
	takenOver bool
	// firstName is the name of the weights with which the replica was probably started.
	firstName string
	// belongsToOwner says that this policy is a worker, and that its owner has this server too.
	belongsToOwner bool
	recovery       recovery
}

// newReplica returns a replica that is not listed yet. Until its probe, requests to it use the dialect and the model
// of the configuration.
func newReplica(conn *dialect.Conn, dialectName, model string) *replica {
	r := &replica{conn: conn, left: true, query: weightsQuery{lock: make(chan struct{}, 1)}}
	id := dialect.Identity{Dialect: cmp.Or(dialect.Named(dialectName), dialect.VLLM()), Model: model}
	r.probeResult.Store(&probeResult{Echo: true, id: id})
	r.repeats.suspect()
	return r
}

// connsOf returns the connection to each of these replicas.
func connsOf(replicas []*replica) (conns []*dialect.Conn) {
	for _, r := range replicas {
		conns = append(conns, r.conn)
	}
	return conns
}

// hasRunning reports whether the replica has an open request.
func (r *replica) hasRunning() bool {
	for range r.running.Range {
		return true
	}
	return false
}

// record stores a state that the replica has shown while w were the newest weights. The caller holds the fleet's lock.
func (r *replica) record(s observedState, w *weights) {
	if r.observedUnder == nil && !s.Trained {
		// This is the replica's first answer, and no training has marked it. A restart will probably give this name
		// again.
		r.firstName = s.Name
	}
	r.observed, r.observedUnder = s, w
}

// checkHealth sends the replica a health check.
func (r *replica) checkHealth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return r.probeResult.Load().id.Check(ctx, r.conn)
}

// readLabel asks the replica for the label of its weights. If it has no route for that, readLabel returns the last
// known label.
func (r *replica) readLabel(ctx context.Context, last observedState) (observedState, error) {
	s := r.probeResult.Load()
	if !s.NamesWeights {
		return observedState{Label: last.Label}, nil
	}
	text, err := s.id.Dialect.Weights(ctx, r.conn)
	return observedState{Label: update.ParseLabel(text)}, err
}

// cancelRunning cancels the open requests of the replica. The retrier then sends them again.
func (r *replica) cancelRunning() {
	for _, cancel := range r.running.Range {
		cancel.(context.CancelFunc)()
	}
}
