package weights

import (
	"context"
	"maps"
	"slices"
)

// Reload gives the checkpoint of the last update to servers that lack it. It has a history of its own, so it counts as
// no update, and can run beside an update of other servers.
type Reload struct {
	update  Update
	earlier *History
}

// Again returns a reload with the settings of u. It reads u.History, so no update may be running.
func (u Update) Again() Reload {
	earlier := u.History
	// What the history has seen of these servers is of their former processes, or of other weights.
	u.History = &History{servers: map[string]observation{}}
	for _, name := range slices.Sorted(maps.Keys(earlier.servers)) {
		o := earlier.servers[name]
		u.History.servers[name] = observation{lostUpdate: o.lostUpdate, refused: o.refused}
		if o.predictions != nil && !o.lostUpdate {
			u.expected = o.predictions
		}
	}
	u.again = true
	return Reload{u, earlier}
}

// Run is like [Update.Run]. These servers get no work before it succeeds, so the end of ctx stops it at any step.
func (r Reload) Run(ctx context.Context) error { return r.update.Run(ctx) }

// Record notes what the reload has seen in the history of the updates. No update may be running, or have run since.
func (r Reload) Record() {
	if r.update.History.Metrics() == nil || r.earlier.servers == nil {
		return // no server was touched
	}
	for name, o := range r.update.History.servers {
		// A server that has failed may be the only one whose predictions are known, and the next try needs them.
		if o.predictions != nil || o.lostUpdate && !r.earlier.servers[name].lostUpdate {
			r.earlier.servers[name] = o
		} else if o.refused != nil {
			kept := r.earlier.servers[name]
			kept.refused = o.refused
			r.earlier.servers[name] = kept
		}
	}
}
