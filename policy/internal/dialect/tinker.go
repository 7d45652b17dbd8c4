package dialect

import (
	"context"
	"fmt"
	"net/http"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// tinkerOwner is what the plug-in for Tinker writes as owned_by into its list of models.
const tinkerOwner = "focus-tinker"

// tinker returns the dialect of the Python package's plug-in for Tinker. That plug-in takes vLLM's requests on loopback,
// and passes them on to Tinker's API. No job names this dialect, because the plug-in says what it is.
//
// It has no aborts. The service returns no part of a reply, so an abort would lose tokens that are paid for. And
// sampling the replies again that an update has cut off would favour short ones.
func tinker() *Dialect {
	return &Dialect{
		Name: "tinker", Engine: "Tinker", Scores: true, Continues: true, AlwaysSeeded: true, Hosted: true,
		path: "/v1/completions", encode: encodeCompletion, field: vllmField, top: vllmTop, scoredTop: vllmScoredTop,
		Accepts: tinkerAccepts, Weights: weightsAt("/weight_info"),
		describe: func(_ context.Context, _ *Conn, id *Identity) { id.NoPrefixCache = true },
	}
}

// tinkerAccepts refuses what SamplingParams of the SDK lacks (tinker 0.43.0).
func tinkerAccepts(sp rollout.SamplingParams) error {
	if sp.MinP > 0 {
		return blame.Mark(blame.Job, fmt.Errorf("min_p %v: Tinker's API has no min-p; remove it, or use top_p", sp.MinP))
	}
	return nil
}

// markFinal lets a final refusal of a hosted service stop the job. The plug-in sends status 422 for a rejected key, a
// spent budget or an expired checkpoint, which all later requests would meet too.
func markFinal(e *policy.Error) {
	if e.Status == http.StatusUnprocessableEntity {
		e.Err = blame.Mark(blame.Job, e.Err)
	}
}
