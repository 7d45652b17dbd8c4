package engine

import (
	"context"
	"fmt"
	"strings"

	"focus/internal/fault/notice"
	"focus/rollout"
)

// methodNames has the user's methods that take part in a rollout, by their section in a job.
var methodNames = map[string]string{"context": "the context manager", "search": "the search"}

// refuseBrokenMethod stops the job if the user's context manager or search has broken. Such code often breaks at
// what the model wrote, as `json.loads(notes)` does, and the rollout with those notes would escape its loss.
func (e *engine) refuseBrokenMethod(ctx context.Context, f *rollout.Failure) {
	if f == nil || ctx.Err() != nil || playedAgain(f) || byNeighbour(f) {
		return
	}
	section, kind, _ := strings.Cut(f.Cause, "_")
	name, isMethod := methodNames[section]
	if !isMethod || kind != "" && kind != "raised" && kind != "time_limit" && kind != "bad_result" {
		return
	}
	e.warnings.Warn(notice.MethodBroke, fmt.Sprintf("%s broke, so a rollout cannot be trained. Fix the code. "+
		"To leave such rollouts out, write `warnings: {method-broke: show}`. The first error: %s", name, f.Detail))
}
