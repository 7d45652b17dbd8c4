package events

import (
	"context"

	"focus/internal/fault/notice"
	"focus/internal/host/concurrency"
	"focus/policy"
)

// Observer gets the events of one run.
type Observer interface {
	// Observe takes an event that belongs to no group.
	Observe(OfRun)
	// Begin is called when the search of a task begins, and never twice at once. ctx has the secrets of the job.
	Begin(ctx context.Context, g Group) GroupObserver
}

// OfRun is an event that belongs to no group.
type OfRun interface{ ofRun() }

// Started is the first event of a run. Its functions can be called from any goroutine.
type Started struct {
	// Load returns what the engine does at the moment of the call.
	Load func() Load
	// Servers returns the state of the policy's servers. It is nil if the policy has none.
	Servers func() []policy.Server
}

// Load is what the engine does at one moment.
type Load struct {
	// InFlight is the last [InFlight]. Asking counts the requests to the policy that are under way, and Unwritten the
	// finished groups that wait for the sink.
	InFlight, Asking, Unwritten int
	// Full says that the concurrency lets no more rollouts start. Short is the resource that holds it down, if any.
	Full  bool
	Short concurrency.Resource
	// WriterFull says that the engine waits until the sink has taken a group.
	WriterFull bool
	// Busy says that work of this process waits for a core.
	Busy bool
}

// InFlight is the new number of rollouts that play or wait for their rewards.
type InFlight int

// Warning is a fault of the job that only the engine can see, such as an estimator that has broken. A run without an
// observer stops at those that stop a job by default. With an observer, the sink must refuse further groups.
type Warning notice.Warning

// Unwritten says that a group was [Finished], but the sink has not taken it.
type Unwritten struct{}

// Ended says that the functions of [Started] are no longer needed.
type Ended struct{}

func (Started) ofRun()   {}
func (InFlight) ofRun()  {}
func (Warning) ofRun()   {}
func (Unwritten) ofRun() {}
func (Ended) ofRun()     {}

// Discard is an [Observer] that ignores all events.
type Discard struct{}

// Observe does nothing.
func (Discard) Observe(OfRun) {}

// Begin returns a [DiscardGroup].
func (Discard) Begin(context.Context, Group) GroupObserver { return DiscardGroup{} }

// DiscardGroup is a [GroupObserver] that ignores all events.
type DiscardGroup struct{}

// Observe does nothing.
func (DiscardGroup) Observe(OfGroup) {}

// Report returns nil.
func (DiscardGroup) Report() any { return nil }
