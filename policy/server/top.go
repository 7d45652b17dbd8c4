package server

import (
	"errors"
	"fmt"
	"strings"

	"focus/internal/fault/blame"
	"focus/internal/turn/logprobs"
	"focus/policy"
	"focus/rollout"
)

// checkTop returns an error if sp asks for top logprobs, and the replica cannot give those that it samples from.
func (sv *servedModel) checkTop(r *replica, sp rollout.SamplingParams) error {
	if sp.TopLogprobs == 0 {
		return nil
	}
	d := r.probeResult.Load().id.Dialect
	var err error
	switch {
	case !d.GivesTop():
		err = fmt.Errorf("focus cannot get top logprobs from %s: vLLM and SGLang give them", d.Engine)
	case d.Tempers && sp.Truncates() && sp.TopK == 0:
		err = fmt.Errorf("with top-p or min-p, %s has the logprobs that it samples from only in a sampling mask, which needs top-k: set sampling.top_k, for example to 1024", d.Engine)
	case !logprobs.AreSampledFrom(sv.modeFor(r, sp), sp):
		err = fmt.Errorf("its top logprobs are those before the temperature, top-k and top-p, and not those that it samples from: %s", d.ProcessedAdvice)
	default:
		return nil
	}
	return blame.Mark(blame.Job, err)
}

// withTopLimitAdvice adds the flag to the error of a vLLM that refuses to list k top logprobs.
func (s *probeResult) withTopLimitAdvice(err error, k int) error {
	e, ok := errors.AsType[*policy.Error](err)
	if ok && k > 0 && s.Engine == "vLLM" && e.Kind == policy.KindRefused && strings.Contains(e.Detail, "logprobs") {
		e.Detail += fmt.Sprintf("; start the server with --max-logprobs %d", k)
	}
	return err
}
