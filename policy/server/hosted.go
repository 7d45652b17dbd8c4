package server

import (
	"context"
	"errors"
	"slices"

	"focus/internal/fault/blame"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// temperedBelow separates logprobs with a temperature from raw ones. Where a model is unsure, half the temperature
// makes the logprob of its most probable id less than half as large. A raw logprob changes only by rounding.
const temperedBelow = 0.75

// onlyMostProbable is a top-p that leaves one id. Top-k 1 would not do: SGLang takes it as greedy sampling, and then
// gives raw logprobs at any temperature.
const onlyMostProbable = 1e-6

var errHiddenStop = errors.New("the service has ended a reply at a stop text that the ids of the reply do not have. " +
	"If it removes stop texts, no reply with one can be trained on; otherwise set tokenizer to that of the base model")

// measureHostedMode finds out which logprobs a hosted service gives. It has no alternatives to show, so it samples the
// most probable id at two temperatures.
func (p *probe) measureHostedMode(ctx context.Context) (rollout.LogprobMode, error) {
	req := p.greedyRequest(1)
	req.Prompt = rollout.NewTokens(p.model.chat().Encode("Random words:")...)
	req.Sampling.Temperature = 1
	req.Sampling.TopP = onlyMostProbable
	at1, err := p.sendShort(ctx, req)
	if err != nil {
		return "", err
	}
	if at1.Logprobs[0] >= 0 {
		return rollout.LogprobsProcessed, nil // with one id to choose from, a processed logprob is 0
	}
	req.Sampling.Temperature = 0.5
	atHalf, err := p.sendShort(ctx, req)
	if err != nil {
		return "", err
	}
	if atHalf.Logprobs[0]/at1.Logprobs[0] >= temperedBelow {
		return rollout.LogprobsRaw, nil
	}
	p.id.Dialect.Tempers = true
	return rollout.LogprobsProcessed, nil
}

// withStopIDsAsTexts returns a request whose stop strings include the texts of its stop ids. A hosted service takes only
// one of the two kinds, and would otherwise sample on after the end of a turn.
func (m *localModel) withStopIDsAsTexts(req *dialect.Request) *dialect.Request {
	if len(req.Sampling.StopStrings) == 0 {
		return req
	}
	stops := slices.Clone(req.Sampling.StopStrings)
	for _, id := range req.Sampling.StopIDs {
		if text, _ := m.chat().Decode([]rollout.TokenID{id}); text != "" {
			stops = append(stops, text)
		}
	}
	both := *req
	both.Sampling.StopStrings = stops
	return &both
}

// checkStopShown returns an error if a stop string has ended a part, and its ids do not have that string. To continue such
// a part would sample until the model writes something else than the string.
func (m *localModel) checkStopShown(part dialect.Piece, req *dialect.Request) error {
	if part.Finish != rollout.FinishStop || part.Matched >= 0 || m.hasStopString(part.IDs, len(part.IDs), req.Sampling.StopStrings) {
		return nil
	}
	return blame.Mark(blame.Job, errHiddenStop)
}

// sendHosted sends a request to a hosted service.
func (sd *sender) sendHosted(ctx context.Context, r *replica, d *dialect.Dialect, req *dialect.Request) (dialect.Piece, error) {
	req = sd.model.withStopIDsAsTexts(req)
	part, err := d.Send(ctx, r.conn, req)
	if err != nil {
		return part, err
	}
	return part, r.conn.BadReply(sd.model.checkStopShown(part, req))
}
