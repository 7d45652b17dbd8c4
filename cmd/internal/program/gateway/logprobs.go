package gateway

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// lowestLogprob stands for minus infinity, which JSON lacks. OpenAI and vLLM 0.32.0 use the same number.
const lowestLogprob = -9999

// checkLogprobs refuses a request for logprobs that the policy cannot give.
func (m *Model) checkLogprobs(req *wire.Request) error {
	can := &m.abilities
	switch {
	case !req.Logprobs:
	case !can.ExactTokens || can.Bytes == nil:
		return wire.Refuse("logprobs", "needs a policy that returns token ids, such as vllm or sglang: use one, or leave the field out")
	case req.Alternatives > 0 && can.ScoreTop == nil && req.API == wire.Completions:
		return wire.Refuse("logprobs", "above 0 needs a server that scores given tokens, and that of the policy does not: send logprobs: 0")
	case req.Alternatives > 0 && can.ScoreTop == nil:
		return wire.Refuse("top_logprobs", "needs a server that scores given tokens, and that of the policy does not: leave the field out")
	case req.Echo && can.Score == nil:
		return wire.Refuse("echo", "with logprobs needs a server that scores given tokens, and that of the policy does not: leave one of them out")
	}
	return nil
}

// listTokens returns the tokens of a reply with their logprobs, if its request asks for them. It may ask the policy.
func (s *sampler) listTokens(ctx context.Context, t *turn, taken *agent.Taken) ([]wire.Token, error) {
	if !t.req.Logprobs {
		return nil, nil
	}
	sampled := taken.Turn
	positions := s.model.listedPositions(t, taken)
	if len(positions) == 0 {
		return nil, nil
	}
	// The policy scores the tokens at the positions from first to end. The first token of a prompt has no logprob.
	first, end := max(1, positions[0]), 0
	if s.model.needsScores(&t.req, sampled) {
		end = positions[len(positions)-1] + 1
		// A server scores only what leaves it room for one more id. The last id of a full window gets no alternatives.
		if window := s.model.abilities.Window; window > 0 {
			end = min(end, window-1)
		}
	}
	if first < end {
		if err := s.score(ctx, t, sampled, first, end); err != nil {
			return nil, err
		}
	}

	bytesOf, k := s.model.abilities.Bytes, t.req.Alternatives
	tokens := make([]wire.Token, len(positions))
	for i, at := range positions {
		token := &tokens[i]
		token.Bytes = bytesOf(sampled.Context.At(at))
		switch {
		case at == 0:
			token.Logprob = float32(math.NaN())
		case at < end:
			token.Logprob = t.scores.Logprobs[at-first]
			for j := k * (at - first); j < k*(at-first+1); j++ {
				token.Alternatives = append(token.Alternatives, wire.Token{Bytes: bytesOf(t.scores.TopIDs[j]), Logprob: t.scores.TopLogprobs[j]})
			}
		case sampled.Logprobs == nil:
			return nil, blame.Mark(blame.Job, errors.New("the program asks for logprobs, and the policy gives none"))
		default:
			token.Logprob = max(sampled.Logprobs[at-sampled.PrefixLen], lowestLogprob)
		}
	}
	return tokens, nil
}

// needsScores reports whether a request asks for other logprobs than the ones that came with the sampled reply, so that
// the policy must score the reply.
func (m *Model) needsScores(req *wire.Request, t *rollout.Turn) bool {
	if req.Alternatives > 0 || req.Echo {
		return true
	}
	// A program gets the model's raw logprobs, as from vLLM by default. The logprobs after the sampling parameters are
	// all 0 at temperature 0, so a program that asks again when the model is unsure would act differently in an
	// evaluation.
	untruncated := t.LogprobMode == rollout.LogprobsTempered || !t.Sampling.Truncates()
	areOwn := t.LogprobMode == rollout.LogprobsRaw || t.Sampling.Temperature == 1 && untruncated
	return (t.Logprobs == nil || !areOwn) && m.abilities.Score != nil
}

// score sets the turn's scores for the tokens at the positions from first to end. It prefers the scores that a parent
// or an earlier try of this rollout has recorded, because the weights may have changed since, and the program must see
// the same numbers.
func (s *sampler) score(ctx context.Context, t *turn, sampled *rollout.Turn, first, end int) error {
	k := t.req.Alternatives
	if t.isReplayed() {
		t.scores = t.parentScores
		if scoresFit(t.scores, end-first, k) {
			return nil
		}
	}
	t.scores = &policy.Scores{}
	log := s.expansion.Log
	key := log.QuestionKey(fmt.Sprintf("%x %v", sampled.Context.Sum(), sampled.Versions), "logprobs", t.id, fmt.Sprint(first, end, k))
	if log.Get(key, t.scores) && scoresFit(t.scores, end-first, k) {
		return nil
	}

	can := &s.model.abilities
	prefix, ids := sampled.Context.Truncate(first), sampled.Context.Truncate(end).From(first)
	var scores policy.Scores
	err := blame.Await(ctx, func() (err error) {
		if k == 0 {
			scores.Logprobs, err = can.Score(ctx, prefix, ids)
			return err
		}
		scores, err = can.ScoreTop(ctx, prefix, ids, k)
		return err
	})
	if err != nil {
		return fmt.Errorf("score a reply for the program's logprobs, with %d alternatives: %w", k, err)
	}
	t.scores = &policy.Scores{Logprobs: finite(scores.Logprobs), TopIDs: scores.TopIDs, TopLogprobs: finite(scores.TopLogprobs)}
	if !scoresFit(t.scores, len(ids), k) {
		return &policy.Error{Kind: policy.KindBadReply, Server: can.Description.Kind, Detail: fmt.Sprintf("the scores of %d ids with %d alternatives are incomplete", len(ids), k)}
	}
	log.Put(key, t.scores)
	return nil
}

// scoresFit reports whether the scores have a finite logprob for each of n tokens, and for k alternatives of each
// token.
func scoresFit(s *policy.Scores, n, k int) bool {
	if s == nil || len(s.Logprobs) != n || len(s.TopIDs) != n*k || len(s.TopLogprobs) != n*k {
		return false
	}
	isBad := func(logprob float32) bool { return math.IsNaN(float64(logprob)) || math.IsInf(float64(logprob), 0) }
	return !slices.ContainsFunc(s.Logprobs, isBad) && !slices.ContainsFunc(s.TopLogprobs, isBad)
}

// finite returns a copy of logprobs in which none is below lowestLogprob.
func finite(logprobs []float32) (out []float32) {
	for _, logprob := range logprobs {
		out = append(out, max(logprob, lowestLogprob))
	}
	return out
}

// listedPositions returns the positions of the tokens whose logprobs the API lists. They count from the start of the
// prompt.
func (m *Model) listedPositions(t *turn, taken *agent.Taken) (positions []int) {
	var inReply []int
	if t.isPlain() {
		_, inReply, _ = m.readPlain(&t.req, taken)
	} else {
		inReply = m.contentPositions(t, taken)
	}
	if t.req.Echo {
		for at := range taken.Turn.PrefixLen {
			positions = append(positions, at)
		}
	}
	for _, i := range inReply {
		positions = append(positions, taken.Turn.PrefixLen+i)
	}
	return positions
}

// contentPositions returns the positions of the sampled ids that hold a part of the reply's content. OpenAI lists
// no others: neither reasoning nor calls nor the end of the turn.
func (m *Model) contentPositions(t *turn, taken *agent.Taken) (positions []int) {
	content := taken.AsSampled
	if t.shaping.hasPrefill() {
		content = m.continuation(t, taken)
	}
	text, ends := m.possibleContent(&t.req, taken, content)
	// The parser gives no positions, so the content is searched in the reply's text. The search runs from the end,
	// because the reasoning may hold the same words. The parser joins texts between tool calls with newlines, and then
	// each line is searched alone.
	pieces := []string{content}
	if !strings.Contains(text, content) {
		pieces = strings.Split(content, "\n")
	}
	isContent := make([]bool, len(text))
	before := len(text)
	for _, piece := range slices.Backward(pieces) {
		at := strings.LastIndex(text[:before], piece)
		if at < 0 {
			continue
		}
		end := at + len(piece)
		if end < before && before < len(text) && text[end] == '\n' {
			end++
		}
		for i := at; i < end; i++ {
			isContent[i] = true
		}
		before = at
	}
	for i, end := range ends {
		if slices.Contains(isContent[min(endOfFirst(ends, i), max(0, end-1)):end], true) {
			positions = append(positions, i)
		}
	}
	return positions
}

// possibleContent returns the text of a reply, and where each token ends in it. It blanks out the stop string, markers
// and tool calls with a byte that no text has. Otherwise the content "end" would be found in <|im_end|>.
func (m *Model) possibleContent(req *wire.Request, taken *agent.Taken, content string) (string, []int) {
	ids := taken.Turn.Sampled()
	whole, ends := m.abilities.Decode(ids)
	text := []byte(whole)
	hide := func(from, to int) {
		for i := from; i < to; i++ {
			text[i] = 0xFF
		}
	}
	if at := strings.LastIndex(whole, taken.Stop); taken.Stop != "" && at >= 0 {
		if req.KeepStop {
			at += len(taken.Stop)
		}
		hide(at, len(text))
	}
	for i, id := range ids {
		token := whole[endOfFirst(ends, i):ends[i]]
		if id == taken.Turn.Matched || looksLikeMarker(token) && !strings.Contains(content, token) {
			hide(endOfFirst(ends, i), ends[i])
		}
	}
	if len(taken.Message.ToolCalls) > 0 {
		for _, call := range taken.Attempts {
			hide(endOfFirst(ends, call.Span.Start), endOfFirst(ends, call.Span.End))
		}
	}
	return string(text), ends
}
