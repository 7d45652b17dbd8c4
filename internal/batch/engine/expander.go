package engine

import "sync/atomic"

// expander plays one expansion at a call, and tries it again after a failure. It runs on the goroutines of the rollouts,
// so it has nothing that belongs to the goroutine of the engine.
type expander struct {
	replies loggedPolicy
	// values is the value model, or nil.
	values *Values
	// retries is how often an expansion is played again.
	retries int
	// successes counts the expansions of the run that did not fail, and playing those that play now.
	successes, playing *atomic.Int64
	crowding           *crowding
	standstills        *standstills
	// sheddable has the tries that the governor may cancel when memory is short. It is nil if the governor cancels none.
	sheddable *tries
}

// newExpander must be called after [engine.govern].
func (e *engine) newExpander() *expander {
	out := &expander{
		replies: e.replies, values: e.Values, retries: e.Retries,
		successes: &e.successes, playing: &e.gauges.playing, crowding: &e.crowding, standstills: e.standstills,
	}
	if e.governor != nil && e.Growth.Weight != Light {
		out.sheddable = &e.governor.tries
	}
	return out
}
