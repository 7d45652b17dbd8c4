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

// replica is one server: all that is behind one address.
type replica struct {
	conn        *dialect.Conn
	probeResult atomic.Pointer[probeResult]
	repeats     repeats
	query       weightsQuery
	// impossible is the error of each reply, once its tokens have contradicted their logprobs.
	impossible atomic.Pointer[policy.Error]
	// suspects counts the replies that wait for that decision.
	suspects atomic.Int32

	requests, failed, prompted, cached, generated atomic.Int64
	// identityChecks counts the looks at a teacher's weights that have begun.
	identityChecks atomic.Int64
	// observedAt is the time of the last observation, in Unix nanoseconds.
	observedAt atomic.Int64
	// failureStreak counts failures in a row.
	failureStreak atomic.Int64
	// aborted says that the server has ended a reply early, so it may be paused. One request
	// at a time asks it about that.
	aborted, asksPause atomic.Bool
	// paused says that the last request found the server paused.
	paused atomic.Bool
	// running has the function that cancels each open request, by its id.
	running sync.Map

	pictureCache pictureCache

	// The fleet's lock guards the rest.

	// ranks has each rank that it has ever had.
	ranks []*rank
	// down says why it is down; nil if it is not.
	down error
	// banned says why it is not the teacher of the start; nil if it may be.
	banned error
	// left says that it is no longer listed.
	left bool
	// missedUpdate says that it was down when weights without a label changed.
	missedUpdate bool
	ejections    int64
	// observed is its last known state. observedUnder were the newest weights at that time.
	observed      observedState
	observedUnder *weights
	// atUpdate is its state at the last update, if it answered.
	atUpdate *observedState
	// firstName is the name with which it was probably started.
	firstName string
	// belongsToOwner says that this policy is a worker, and that its owner has this server too.
	belongsToOwner bool
}

// newReplica returns a replica that is not listed yet. Until its probe, requests to it use the dialect and the model
// of the configuration.
func newReplica(conn *dialect.Conn, dialectName, model string) *replica {
	r := &replica{conn: conn, left: true, query: weightsQuery{lock: make(chan struct{}, 1)}}
	id := dialect.Identity{Dialect: cmp.Or(dialect.Named(dialectName), dialect.VLLM()), Model: model}
	r.probeResult.Store(&probeResult{Capabilities: Capabilities{Echo: true}, id: id})
	r.repeats.suspect()
	return r
}

// record stores a state that r had under the weights w. The caller holds the fleet's lock.
func (r *replica) record(s observedState, w *weights) {
	if r.observedUnder == nil && !s.Trained {
		// This is the first look at it, and no training has marked it. A restart will probably give this name again.
		r.firstName = s.Name
	}
	r.observed, r.observedUnder = s, w
}

func (r *replica) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return r.probeResult.Load().id.Check(ctx, r.conn)
}

// readLabel asks r for its label. It returns that of last if r cannot be asked.
func (r *replica) readLabel(ctx context.Context, last observedState) (observedState, error) {
	s := r.probeResult.Load()
	if !s.NamesWeights {
		return observedState{Label: last.Label}, nil
	}
	text, err := s.id.Dialect.Weights(ctx, r.conn)
	return observedState{Label: update.ParseLabel(text)}, err
}

// cancelRunning gives up the open requests of r, which are then sent again.
func (r *replica) cancelRunning() {
	for _, cancel := range r.running.Range {
		cancel.(context.CancelFunc)()
	}
}
