package dataset

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"focus/rollout"
)

// fill writes the tokens, masks, logprobs, credit, spans and turns of a region.
func (r *rolloutRows) fill(s *Sample, region rollout.Region, credited bool) error {
	n, m := region.Tokens().Len(), r.memory
	if n > 0 {
		s.TokenIDs = region.Tokens().AppendTo(m.ids.take(n)[:0])
	}
	if err := r.fillPictures(s, region.Tokens()); err != nil {
		return err
	}
	s.SampledMask, s.LossMask = m.masks.take(n), m.masks.take(n)
	s.Logprobs = m.floats.take(n)
	if credited {
		s.Advantages, s.Weights = m.floats.take(n), m.floats.take(n)
	}
	s.PromptLen, s.Exact = int32(n), true
	s.Sampling, s.Seed = samplingOf(region), region.Turns[0].Sampling.Seed
	s.Info.LogprobMode = logprobMode(region)
	sent, quick := newPrefixHash(), xxh3.New()
	extend := func(ids []rollout.TokenID) {
		sent.extend(ids)
		_, _ = quick.Write(littleEndian(ids)) // a hash returns no error
	}
	for i, t := range region.Turns {
		info, err := turnInfo(t, r.places[t])
		if err != nil {
			return fmt.Errorf("turn %d: %w", i, err)
		}
		if s.Sampling == nil {
			info.Sampling = turnSampling(t)
		}
		if s.Info.LogprobMode == LogprobsMixed {
			info.LogprobMode = t.LogprobMode
		}
		for _, p := range t.Prefix().Pictures(sent.n) {
			sent.addPicture(spanOf(p, 0))
		}
		if i > 0 { // in two parts, because From would copy both to join them
			extend(t.Context.Truncate(region.Turns[i-1].Context.Len()).From(sent.n))
		}
		extend(t.Prefix().From(sent.n))
		info.Prefix = sent.hex()
		s.Info.Turns = append(s.Info.Turns, info)
		s.Exact = s.Exact && t.Exact
		if err := fillTurn(s, t); err != nil {
			return fmt.Errorf("turn %d: %w", i, err)
		}
		if credited {
			r.credit(s, t)
		}
	}
	if sent.pictures == 0 {
		r.prefixes[s] = fingerprintOf(quick, s.Info.Turns)
	}
	if err := fillAnchor(s, region); err != nil {
		return err
	}
	return fillSpans(s, region, r.places)
}

// fillTurn writes the columns for the sampled tokens of one turn.
func fillTurn(s *Sample, t *rollout.Turn) error {
	n := t.Context.Len() - t.PrefixLen
	if t.Logprobs != nil && len(t.Logprobs) != n {
		return fmt.Errorf("%d logprobs for %d sampled tokens: %w", len(t.Logprobs), n, ErrLength)
	}
	if n > 0 {
		s.PromptLen = min(s.PromptLen, int32(t.PrefixLen))
	}
	setAll(s.SampledMask[t.PrefixLen:][:n], 1)
	logprobs := s.Logprobs[t.PrefixLen:]
	for i, lp := range t.Logprobs {
		logprobs[i] = rounded(lp)
	}
	return nil
}

// credit writes the advantage and the weight of a turn to each of its sampled
// tokens.
func (r *rolloutRows) credit(s *Sample, t *rollout.Turn) {
	at := r.places[t]
	edge := r.Nodes[at.node].creditOf(t)
	if edge.Advantages == nil {
		return
	}
	setAll(s.Advantages[t.PrefixLen:t.Context.Len()], float32(edge.Advantages[at.index]))
	setAll(s.Weights[t.PrefixLen:t.Context.Len()], float32(edge.weightOf(at.index)))
}

// setAll doubles the part that is set, because copy is many times as fast as a loop.
func setAll[T any](list []T, value T) {
	if len(list) == 0 {
		return
	}
	list[0] = value
	for n := 1; n < len(list); {
		n += copy(list[n:], list[:n])
	}
}

func fillSpans(s *Sample, region rollout.Region, places map[*rollout.Turn]place) error {
	at := 0
	for p := range region.Pieces() {
		span := Span{
			Start: int32(at), Node: places[p.Turn].node, Kind: p.Kind,
			Tag: p.Turn.Tag, ContextVersion: int32(p.Turn.ContextVersion),
		}
		at += len(p.IDs)
		if p.Kind != rollout.PieceGenerated || len(p.Turn.Versions) == 0 {
			s.Spans = append(s.Spans, span)
			continue
		}
		end := 0
		for _, v := range p.Turn.Versions {
			if v.Start != end || v.End < v.Start || v.End > len(p.IDs) {
				return fmt.Errorf("policy versions %v do not cover %d sampled tokens in order: %w", p.Turn.Versions, len(p.IDs), ErrSpan)
			}
			if end = v.End; v.End == v.Start {
				continue
			}
			span.Version = v.Version
			s.Spans = append(s.Spans, span)
			span.Start += int32(v.End - v.Start)
		}
		if end != len(p.IDs) {
			return fmt.Errorf("policy versions %v do not cover %d sampled tokens: %w", p.Turn.Versions, len(p.IDs), ErrSpan)
		}
	}
	return nil
}

func turnSampling(t *rollout.Turn) *Sampling {
	p := t.Sampling
	return &Sampling{Temperature: p.Temperature, TopP: p.TopP, TopK: int32(p.TopK), MinP: p.MinP}
}

// samplingOf returns the sampling parameters of a region, or nil if its turns
// differ.
func samplingOf(region rollout.Region) *Sampling {
	first := turnSampling(region.Turns[0])
	for _, t := range region.Turns[1:] {
		if *turnSampling(t) != *first {
			return nil
		}
	}
	return first
}

func logprobMode(region rollout.Region) rollout.LogprobMode {
	first := region.Turns[0].LogprobMode
	for _, t := range region.Turns[1:] {
		if t.LogprobMode != first {
			return LogprobsMixed
		}
	}
	return first
}
