package tally

import (
	"fmt"

	"focus/rollout"
)

// Obstacle says what has kept most rollouts from a proper answer, so that no advice blames their reward. It is
// empty if nothing has.
func (t Tally) Obstacle() string {
	limit, limited := MainLimit(t.Limits.Ended)
	switch half := t.Finished / 2; {
	case t.Notes.Rollouts > half:
		return fmt.Sprintf("%d of %d rollouts had a fold with bad notes; see `focus help fold-bad`", t.Notes.Rollouts, t.Finished)
	case t.EndedAtFold() > half:
		return fmt.Sprintf("%d of %d rollouts ended at a fold; see `focus help reference/folds`", t.EndedAtFold(), t.Finished)
	case t.Stops[rollout.StopContextFull] > half:
		return fmt.Sprintf("%d of %d rollouts ended as context_full; see `focus help folds`", t.Stops[rollout.StopContextFull], t.Finished)
	case t.Stops[rollout.StopParseFailures] > half:
		return fmt.Sprintf("%d of %d rollouts ended as parse_failures; `focus inspect` shows their replies", t.Stops[rollout.StopParseFailures], t.Finished)
	case t.Unread > half && 2*t.Unread > t.Calls:
		return fmt.Sprintf("%d of %d replies with a tool call could not be read; see `focus help calls-unread`", t.Unread, t.Calls)
	case limited > half:
		return fmt.Sprintf("%d of %d rollouts ended at the limit %s", t.Limits.Ended[limit], t.Finished, limit)
	}
	return ""
}
