package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/turn/logprobs"
	"focus/policy"
	"focus/rollout"
)

// scoresAtOnce is the maximum number of requests that one call of [Scorer.Score] sends to the policy at the same time.
const scoresAtOnce = 64

// Score returns the logprobs that the policy gives to the reply of each request, with the chat template and the tools
// of a task. It changes no rollout. In a job, scores are logged and counted. See [Scorer.Score] for the rules.
func (a *Agent) Score(ctx context.Context, task rollout.Task, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	s := Scorer{Policy: a.cfg.Policy, Task: task, Tools: a.withManagerTools(&task, nil), Log: a.cfg.scoreLog, Count: a.cfg.countScores}
	// In a job, the log of replies names the policy to ask. That policy waits while a trainer moves weights.
	if source, ok := a.cfg.Replies.(interface{ Policy() policy.Policy }); ok {
		s.Policy = source.Policy()
	}
	return s.Score(ctx, requests...)
}

// Scorer asks a policy for the logprobs of given replies, like [Agent.Score]. It serves code that has no agent, or that
// must limit the scored tokens.
type Scorer struct {
	// Policy is the model that computes the logprobs. Required.
	Policy policy.Policy
	// Task chooses the variables of the chat template, and the server that has its prompt in the cache.
	Task rollout.Task
	// Tools are the tools that the prompt of a scored reply shows; see [rollout.ScoreRequest].NoTools.
	Tools []rollout.ToolSchema
	// Log keeps each score under the version of its weights. It is [Expansion].Log, or nil.
	Log *replies.Answers
	// Admit, when set, gets the number of ids that the policy would read in one call. Its error ends the call before
	// anything is sent.
	Admit func(tokens int) error
	// Count, when set, gets the number of ids that were scored in one call, also if the scores have come from the log.
	Count func(tokens int)
}

// Score returns one score for each request. The requests are sent together, and equal ones only once. Scores come from
// the present weights, and one score never mixes two versions.
//
// If a request does not fit the context length, the error is [rollout.ErrTooLongToScore], and the others are still
// scored. Any other error comes without scores. A policy that cannot score gives the error of [CheckScoring].
func (s Scorer) Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	can := s.Policy.Abilities()
	// Only token ids are required here. Whether the policy can score is checked when a request is sent, because a run
	// that reuses another may find all scores in its log.
	if !showsIDs(&can) {
		return nil, cannotScore(&can)
	}
	scores := make([]rollout.ScoreResult, len(requests))
	parts := make([][]scorePart, len(requests))
	var tooLong error
	for i, r := range requests {
		own, err := s.partsOf(&can, r)
		if err != nil {
			return nil, &logprobs.RequestError{Index: i, Err: err}
		}
		scores[i].TooLong = whyTooLong(own, can.Window)
		if scores[i].TooLong == "" {
			parts[i] = own
			continue
		}
		why := fmt.Errorf("%w: %s", rollout.ErrTooLongToScore, scores[i].TooLong)
		tooLong = &logprobs.RequestError{Index: i, Err: logprobs.InvalidError{Err: why}}
	}
	if err := s.answer(ctx, parts); err != nil {
		return nil, err
	}
	for i, own := range parts {
		for _, part := range own {
			part.addTo(&scores[i])
		}
	}
	return scores, tooLong
}

// whyTooLong says why a request for a score does not fit the context length, or returns "". A window of 0 is unknown,
// and counts as large enough.
func whyTooLong(parts []scorePart, window int) string {
	for _, part := range parts {
		// A sequence must be shorter than the context length, because a server needs room to sample one more id.
		if window > 0 && part.ids.Len() >= window {
			return fmt.Sprintf("the prompt and the reply have %d tokens, and the policy scores at most %d", part.ids.Len(), window-1)
		}
	}
	return ""
}

// answer gets the logprobs for all parts of all requests. It repeats a request whose parts were answered
// by different weights.
func (s Scorer) answer(ctx context.Context, parts [][]scorePart) error {
	unsent, tokens := sharePasses(parts)
	if s.Admit != nil {
		if err := s.Admit(tokens); err != nil {
			return err
		}
	}
	for len(unsent) > 0 {
		if err := s.sendAll(ctx, unsent); err != nil {
			return err
		}
		unsent = ofMixedVersions(parts)
	}
	if s.Count != nil {
		s.Count(tokens)
	}
	return nil
}

// sharePasses lets parts with the same ids share one forward pass. It returns the distinct passes by their names, and
// the number of ids that the policy reads for them.
func sharePasses(parts [][]scorePart) (passes map[string]*scorePass, tokens int) {
	passes = map[string]*scorePass{}
	for request, own := range parts {
		for i, part := range own {
			name := part.name()
			if passes[name] == nil {
				part.request = request
				passes[name] = part.scorePass
				tokens += part.ids.Len()
			}
			own[i].scorePass = passes[name]
		}
	}
	return passes, tokens
}

// ofMixedVersions returns the forward passes to repeat: all passes of each request whose parts were answered by
// different weights.
func ofMixedVersions(parts [][]scorePart) map[string]*scorePass {
	mixed := map[string]*scorePass{}
	for _, own := range parts {
		if !slices.ContainsFunc(own, func(part scorePart) bool { return part.got.Version != own[0].got.Version }) {
			continue
		}
		for _, part := range own {
			mixed[part.name()] = part.scorePass
		}
	}
	return mixed
}

func (s Scorer) sendAll(ctx context.Context, passes map[string]*scorePass) error {
	// The requests use the routing session of the task's rollouts, because that server has the task's
	// prompt in its cache.
	firstDraw := rollout.Task{ID: s.Task.ID, Source: s.Task.Source}
	ctx = policy.WithOrigin(ctx, policy.Origin{Session: string(firstDraw.Key())})
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(scoresAtOnce)
	for _, pass := range passes {
		all.Go(func() error {
			if err := blame.Await(ctx, func() error { return s.send(ctx, pass) }); err != nil {
				return &logprobs.RequestError{Index: pass.request, Err: err}
			}
			return nil
		})
	}
	return all.Wait()
}

// send gets the logprobs of one forward pass under the current weights, from the log or else from the policy.
func (s Scorer) send(ctx context.Context, pass *scorePass) error {
	for {
		version := s.Policy.Version()
		key := s.Log.OtherModelKey("score", string(version), pass.name())
		if s.Log.Get(key, &pass.got) {
			return nil
		}
		got, err := pass.ask(ctx, new(s.Policy.Abilities()))
		if err != nil {
			return err
		}
		// The answer counts only if the weights did not change meanwhile. After an update, nobody knows which weights
		// have answered, so the request is sent again.
		if s.Policy.Version() == version {
			pass.got = rollout.ScoreResult{Logprobs: got.Logprobs, TopIDs: got.TopIDs, TopLogprobs: got.TopLogprobs, Version: version}
			s.Log.Put(key, pass.got)
			return nil
		}
	}
}

// ask sends one forward pass to the policy, and checks the logprobs that come back.
func (p *scorePass) ask(ctx context.Context, can *policy.Abilities) (got policy.Scores, err error) {
	prefix, ids := p.ids.Truncate(p.from), p.ids.From(p.from)
	switch {
	case can.ScoreTop != nil:
		got, err = can.ScoreTop(ctx, prefix, ids, p.top)
	case can.Score != nil:
		// Score is called even if the request wants the most likely ids, which it cannot give. A run that reuses
		// another without a server then gets the error that names the missing server.
		got.Logprobs, err = can.Score(ctx, prefix, ids)
	}
	if err != nil {
		return got, p.blamed(ctx, err)
	}
	if !canScore(can, p.top) {
		return got, cannotScore(can)
	}
	if err := logprobs.Check(got.Logprobs, got.TopIDs, got.TopLogprobs, len(ids), p.top); err != nil {
		return got, p.blamed(ctx, err)
	}
	return got, nil
}

// blamed marks the error of a request for a score, so that a job knows whether to wait for the server or to stop.
func (p *scorePass) blamed(ctx context.Context, err error) error {
	if blame.Of(err) == blame.Job {
		return err
	}
	if e, ok := errors.AsType[*policy.Error](err); ok && e.Temporary() && e.Kind != policy.KindBadReply {
		return blame.Mark(blame.Gone, err)
	}
	if ctx.Err() != nil || errors.Is(err, policy.ErrContextFull) {
		return err
	}
	if p.top > 0 {
		err = fmt.Errorf("%w. Lower `top`, or start vLLM with --max-logprobs %d", err, p.top)
	}
	// The job stops, because the policy would refuse the scores of every other group too.
	return blame.Mark(blame.Job, fmt.Errorf("the policy cannot score: %w", err))
}

// CheckScoring returns an error that says what to change, unless p can answer requests with this
// [rollout.ScoreRequest].Top. A context manager calls it in CheckPolicy, so that a job is refused at its start.
func CheckScoring(p policy.Policy, top int) error {
	if can := p.Abilities(); !showsIDs(&can) || !canScore(&can, top) {
		return cannotScore(&can)
	}
	return nil
}

func showsIDs(can *policy.Abilities) bool {
	return can.ExactTokens && can.Encode != nil && can.Decode != nil
}

func canScore(can *policy.Abilities, top int) bool {
	return can.ScoreTop != nil || can.Score != nil && top == 0
}

func cannotScore(can *policy.Abilities) error {
	why := "has given no logprobs of a prompt"
	if !showsIDs(can) {
		why = "shows no token ids"
	} else if can.Score != nil {
		why = "does not list the most likely tokens"
	}
	return blame.Mark(blame.Job, fmt.Errorf("the policy cannot score, because it %s: use policy: {kind: server} with vLLM or SGLang; llama-server and chat APIs cannot", why))
}
