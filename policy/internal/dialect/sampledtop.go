package dialect

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"focus/internal/turn/logprobs"
)

// This file reads the top logprobs of sampled tokens. scoretop.go reads those of a scored prompt.

// readTop calls add once for each sampled token, with the candidates that the reply lists for it. It may reuse the
// slice.
type readTop func(r *reply, o *Request, add func([]logprobs.Candidate)) error

// GivesTop reports whether servers of this dialect can return the top logprobs of sampled tokens.
func (d *Dialect) GivesTop() bool { return d.sampledTop != nil }

// alternatives returns how many of the most likely ids the server must list for each id.
func (o *Request) alternatives() int { return max(o.Top, o.Sampling.TopLogprobs) }

// addSampledTop reads and checks the top logprobs that the request has asked for, and adds them to p.
func (d *Dialect) addSampledTop(r *reply, o *Request, p *Piece) error {
	k := o.Sampling.TopLogprobs
	switch {
	case k == 0:
		return nil
	case !d.GivesTop():
		return fmt.Errorf("%s does not return top logprobs", d.Engine)
	}
	top := logprobs.Top{K: k}
	fromMask := d.Tempers && o.needsMaskLogprobs()
	tokens := 0
	err := d.sampledTop(r, o, func(candidates []logprobs.Candidate) {
		// A server lists the ids that it could not draw too, with -9999, -Infinity or null.
		candidates = slices.DeleteFunc(candidates, func(c logprobs.Candidate) bool {
			return c.Logprob <= unknownLogprob || math.IsNaN(float64(c.Logprob))
		})
		if fromMask && tokens < len(p.IDs) {
			// The logprob that came with the id is the one before top-k and top-p.
			at := slices.IndexFunc(candidates, func(c logprobs.Candidate) bool { return c.ID == p.IDs[tokens] })
			if at < 0 {
				candidates = nil // the check refuses a mask without the sampled id
			} else {
				p.Logprobs[tokens] = candidates[at].Logprob
			}
		}
		top.Add(candidates)
		tokens++
	})
	if err != nil {
		return fmt.Errorf("read the top logprobs: %w", err)
	}
	if tokens != len(p.IDs) {
		return fmt.Errorf("the reply has %d ids, but top logprobs for %d", len(p.IDs), tokens)
	}
	for i, id := range p.IDs {
		if err := top.Row(i).Check(logprobs.Candidate{ID: id, Logprob: p.Logprobs[i]}); err != nil {
			return fmt.Errorf("the top logprobs at position %d are not those that were sampled from: %w; %s", i, err, d.ProcessedAdvice)
		}
	}
	p.Arrays = append(p.Arrays, top.Arrays(o.Prompt.Len())...)
	return nil
}

// eachRow reads a JSON list with one item for each token. readRow appends the candidates of an item.
func eachRow(text []byte, add func([]logprobs.Candidate), readRow func(*scan, []logprobs.Candidate) []logprobs.Candidate) error {
	if text == nil {
		return errors.New("the reply has none")
	}
	s := &scan{b: text}
	var row []logprobs.Candidate
	s.items(func() {
		row = readRow(s, row[:0])
		add(row)
	})
	return s.err
}

// vllmSampledTop reads items of the form {"token_id:17":-0.25,…}.
func vllmSampledTop(r *reply, _ *Request, add func([]logprobs.Candidate)) error {
	return eachRow(r.tops, add, func(s *scan, row []logprobs.Candidate) []logprobs.Candidate {
		s.fields(func(key []byte) {
			digits, isNamed := bytes.CutPrefix(key, []byte(namePrefix))
			name := scan{b: digits}
			id := name.id()
			if !isNamed || name.err != nil || name.i != len(digits) {
				s.fail("a token that names its id")
			}
			row = append(row, logprobs.Candidate{ID: id, Logprob: s.float()})
		})
		return row
	})
}

// generateSampledTop reads items of the form {…,"top_logprobs":[{"token_id":17,"logprob":-0.25,"rank":1},…]}.
func generateSampledTop(r *reply, o *Request, add func([]logprobs.Candidate)) error {
	return eachRow(r.tops, add, func(s *scan, row []logprobs.Candidate) []logprobs.Candidate {
		s.fields(func(key []byte) {
			if string(key) != "top_logprobs" {
				s.skip()
				return
			}
			k := o.Sampling.TopLogprobs
			isBeyond := false
			s.items(func() {
				c, rank := s.generateCandidate()
				row = append(row, c)
				isBeyond = isBeyond || rank > float32(k)
			})
			// vLLM 0.32 cuts the list to k entries after it has put the sampled token first. The set then depends on the
			// draw, which would bias score centering. With a top-k of at most k, the two tokens can only be tied.
			isTie := o.Sampling.TopK > 0 && o.Sampling.TopK <= k
			if isBeyond && len(row) <= k && !isTie {
				s.fail("the most likely tokens, but the sampled one has replaced the last of them (use vLLM 0.33 or newer)")
			}
		})
		return row
	})
}

func (s *scan) generateCandidate() (c logprobs.Candidate, rank float32) {
	c = logprobs.Candidate{ID: -1, Logprob: unknownLogprob}
	s.fields(func(key []byte) {
		switch string(key) {
		case "token_id":
			c.ID = s.id()
		case "logprob":
			c.Logprob = s.float()
		case "rank":
			rank = s.float() // it can be null
		default:
			s.skip()
		}
	})
	if c.ID < 0 {
		s.fail("a token_id in each entry (use vLLM 0.33 or newer)")
	}
	return c, rank
}

// needsMaskLogprobs reports whether SGLang must take the top logprobs from the sampling mask. Its output_top_logprobs
// are those before top-k, top-p and min-p (SGLang 1.0.1, Sampler.forward in srt/layers/sampler.py). They could be
// normalised again, but among ids with equal logits they need not list the ones that the sampler has kept.
func (o *Request) needsMaskLogprobs() bool {
	return o.Sampling.TopLogprobs > 0 && o.Sampling.Truncates()
}

// sglangSampledTop reads items of the form [[-0.25,17,null],…], or the sampling mask with the logprobs of all its ids.
func sglangSampledTop(r *reply, o *Request, add func([]logprobs.Candidate)) error {
	if o.needsMaskLogprobs() {
		return sglangMaskLogprobs(r, add)
	}
	if r.packedTop.IDs != nil {
		return r.packedTop.eachRow(add)
	}
	return eachRow(r.tops, add, func(s *scan, row []logprobs.Candidate) []logprobs.Candidate {
		s.items(func() { row = append(row, s.triple()) })
		return row
	})
}

func sglangMaskLogprobs(r *reply, add func([]logprobs.Candidate)) error {
	values := &scan{b: r.setLogprobs}
	values.take('[', "a list")
	first := true
	var ids []int32
	err := eachRow(r.sets, add, func(s *scan, row []logprobs.Candidate) []logprobs.Candidate {
		ids = s.ids(ids[:0])
		values.next(&first, ']')
		values.items(func() { row = append(row, logprobs.Candidate{Logprob: values.float()}) })
		if len(row) != len(ids) {
			values.fail("a logprob for each id of the sampling mask")
			return nil
		}
		for i, id := range ids {
			row[i].ID = id
		}
		return row
	})
	if err := errors.Join(err, values.err); err != nil {
		return fmt.Errorf("%w; with top-k or top-p, use SGLang 1.0 or newer, which has sampling_logprobs_mode", err)
	}
	return nil
}
