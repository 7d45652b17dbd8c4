package sampler

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"focus/internal/fault/blame"
	"focus/rollout"
)

// An examination sends batches until it has enough tokens, or its time or its requests are used up.
const (
	enoughTokens = 3072
	enoughTime   = time.Minute
	mostReplies  = 512
	examineBatch = 16
)

// wideTopK is for a server that needs a top-k.
const wideTopK = 1024

// Result is what an examination has found.
type Result struct {
	// Sampling describes the requests, as in "temperature 0.7, top-p 0.9".
	Sampling string `json:"sampling"`
	// Tokens counts the tokens that were compared.
	Tokens int `json:"tokens"`
	// Repeated counts the compared tokens for which an n-gram gives a draft.
	Repeated int `json:"tokens_in_repeats"`
	// Drawn is the share of the most likely token among the draws of the ranks that were compared. Expected is what
	// the probabilities give.
	Drawn    float64 `json:"most_likely_drawn"`
	Expected float64 `json:"most_likely_expected"`
	// Noise is nil if the logprobs of replies cannot be compared with scores.
	Noise *Noise `json:"noise,omitempty"`
	// Fault says what is wrong with the sampler, and Cure what to do. Untested says why there is no verdict.
	// All three are empty if the server has passed.
	Fault    string `json:"fault,omitempty"`
	Cure     string `json:"cure,omitempty"`
	Untested string `json:"untested,omitempty"`
}

// CoversNgrams reports whether enough tokens were compared that a server would draft from n-grams.
func (r *Result) CoversNgrams() bool { return r.Repeated >= leastRepeated }

// Noise is the absolute difference between the logprob of a token in its reply and its score.
type Noise struct {
	Mean float64 `json:"mean"`
	Max  float64 `json:"max"`
}

// draw is one sampled token.
type draw struct {
	Position
	// reported is its logprob in the reply.
	reported float32
	// first says that it begins its reply. No server drafts that token.
	first bool
	// repeated says that an n-gram gives a draft for it.
	repeated bool
}

// Examine samples replies with the temperature and truncation of sp, and compares them with the server's scores.
// The temperature must be above 0.
func Examine(ctx context.Context, s Server, sp rollout.SamplingParams) Result {
	if s.NeedsTopK {
		sp.TopK = cmp.Or(sp.TopK, wideTopK)
	}
	// The limit for raw logprobs is the lower one, so it is right for each kind.
	rare := Evidence{Below: RareBelow(s.Vocabulary, sp.Temperature, rollout.LogprobsRaw)}
	draws, err := s.collect(ctx, sp, &rare)
	r := Result{Sampling: describe(sp)}
	switch {
	case rare.Proven():
		r.Fault = "it draws impossible tokens: " + rare.String()
		r.Cure = CureDrafts
	case err == nil:
		r.judge(draws, sp)
	case ctx.Err() == nil && blame.Of(err) == blame.Gone:
		r.Fault = "it has gone down during the test: " + err.Error()
		r.Cure = "read the end of its log"
	default:
		r.Untested = err.Error()
	}
	return r
}

func describe(sp rollout.SamplingParams) string {
	text := fmt.Sprint("temperature ", sp.Temperature)
	if sp.TopP < 1 {
		text += fmt.Sprint(", top-p ", sp.TopP)
	}
	if sp.TopK > 0 {
		text += fmt.Sprint(", top-k ", sp.TopK)
	}
	if sp.MinP > 0 {
		text += fmt.Sprint(", min-p ", sp.MinP)
	}
	return text
}

// collect returns the tokens of some replies. It ends early if they give rare a proof.
func (s Server) collect(ctx context.Context, sp rollout.SamplingParams, rare *Evidence) ([]draw, error) {
	prompts, err := s.prompts()
	if err != nil {
		return nil, err
	}
	sample := s.Seeded
	if s.OmitsSeeds && s.Unseeded != nil {
		sample = s.Unseeded
	}
	b := batches{sampling: sp}
	var draws []draw
	var failures []error
	began := time.Now()
	var replies []reply
	for len(draws) < enoughTokens && b.sent < mostReplies && time.Since(began) < enoughTime {
		b.prompts = prompts
		if b.count%2 == 1 {
			b.prompts = repeating(replies)
		}
		replies = b.next(ctx, sample, s.batchSize(examineBatch))
		// Each reply is scored alone: on a CPU, vLLM with --enable-lora dies if it scores beside another request.
		for _, r := range replies {
			rare.Add(r.Logprobs...)
			if rare.Proven() {
				return draws, nil
			}
			more, err := s.drawsOf(ctx, r)
			if err != nil {
				failures = append(failures, err)
			}
			draws = append(draws, more...)
		}
		// A failure can depend on the tokens, as when llama-server refuses a broken character. A few such
		// gaps are within the tolerance, but many would look like a sampler that avoids unlikely tokens.
		if len(failures) > max(b.sent, examineBatch)/4 {
			return nil, fmt.Errorf("%d of %d requests failed; the last: %w", len(failures), b.sent, failures[len(failures)-1])
		}
	}
	return draws, ctx.Err()
}

func (s Server) drawsOf(ctx context.Context, r reply) ([]draw, error) {
	if r.err != nil || len(r.Tokens) == 0 {
		return nil, r.err
	}
	positions, err := s.Score(ctx, r.prompt, r.Tokens)
	if err != nil {
		return nil, fmt.Errorf("ask for the %d most likely tokens: %w", Ranks, err)
	}
	draws := make([]draw, len(positions))
	text := r.prompt.Slice()
	for i, at := range positions {
		draws[i] = draw{Position: at, reported: r.Logprobs[i], first: i == 0, repeated: i > 0 && endsInRepeat(text)}
		text = append(text, r.Tokens[i])
	}
	return draws, nil
}

// noiseOf returns nil unless every kind of logprobs is the same as the scores.
func noiseOf(draws []draw, sp rollout.SamplingParams) *Noise {
	if sp.Temperature != 1 || sp.Truncates() {
		return nil
	}
	var sum, largest, count float64
	for _, d := range draws {
		difference := math.Abs(float64(d.reported - d.Logprob))
		if math.IsNaN(difference) {
			continue
		}
		sum += difference
		largest = max(largest, difference)
		count++
	}
	if count == 0 {
		return nil
	}
	return &Noise{Mean: sum / count, Max: largest}
}
