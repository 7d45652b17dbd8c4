package weights

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// RunAgain gives servers that have restarted the checkpoint of the last update. It counts as no update in the history.
// These servers get no work before it succeeds, so the end of ctx stops it at any step.
func (u Update) RunAgain(ctx context.Context) error {
	earlier := cmp.Or(u.History, &History{})
	// What the history has seen of these servers is of their former processes.
	u.History = &History{servers: map[string]observation{}}
	for _, name := range slices.Sorted(maps.Keys(earlier.servers)) {
		o := earlier.servers[name]
		u.History.servers[name] = observation{lostUpdate: o.lostUpdate}
		if o.predictions != nil && !o.lostUpdate {
			u.expected = o.predictions
		}
	}
	u.again = true
	err := u.Run(ctx)
	if u.History.Metrics() != nil && earlier.servers != nil { // otherwise no server was touched
		for name, o := range u.History.servers {
			// A server that has failed may be the only one whose predictions are known, and the next try needs them.
			if o.predictions != nil || o.lostUpdate {
				earlier.servers[name] = o
			}
		}
	}
	return err
}
