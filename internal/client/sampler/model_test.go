package sampler_test

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"focus/internal/client/sampler"
	"focus/rollout"
)

const (
	vocabulary = 200
	contexts   = 24
)

// model has the logprobs of each context, best first. So an id is its own rank.
type model [contexts][]float64

// newModel has contexts from almost flat to almost certain. Its logits have steps as in bfloat16, so some tie.
func newModel(seed uint64) *model {
	random := rand.New(rand.NewPCG(seed, 0))
	m := new(model)
	for c := range m {
		steepness := 0.7 * math.Exp(2*random.Float64())
		for id := range vocabulary {
			logit := -steepness*math.Log(float64(id+1)) + 0.5*random.NormFloat64()
			m[c] = append(m[c], math.Round(8*logit)/8)
		}
		slices.Sort(m[c])
		slices.Reverse(m[c])
		m[c] = logSoftmax(m[c], 1)
	}
	return m
}

func logSoftmax(logits []float64, temperature float64) []float64 {
	best, total := slices.Max(logits), 0.0
	for _, l := range logits {
		total += math.Exp((l - best) / temperature)
	}
	out := make([]float64, len(logits))
	for i, l := range logits {
		out[i] = (l-best)/temperature - math.Log(total)
	}
	return out
}

// probabilities applies the temperature, min-p, top-k and top-p in vLLM's order. The result is not normalised.
func probabilities(logits []float64, sp rollout.SamplingParams) []float64 {
	p := logSoftmax(logits, sp.Temperature)
	order := make([]int, len(p))
	for id := range p {
		p[id] = math.Exp(p[id])
		order[id] = id
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(p[b], p[a]), b-a) })
	var total, before float64
	for rank, id := range order {
		if p[id] < sp.MinP*p[order[0]] || sp.TopK > 0 && rank >= sp.TopK {
			p[id] = 0
		}
		total += p[id]
	}
	for _, id := range order {
		if before >= sp.TopP*total {
			p[id] = 0
		}
		before += p[id]
	}
	return p
}

func pick(random *rand.Rand, weights []float64) int {
	total := 0.0
	for _, w := range weights {
		total += w
	}
	left := random.Float64() * total
	for id, w := range weights {
		left -= w
		if left < 0 {
			return id
		}
	}
	return 0
}

// simulated is a server with raw logprobs.
type simulated struct {
	*model
	seed uint64
	// noise is the standard deviation by which the logits of a reply differ from those of a score.
	noise float64
	// bend changes the parameters for the token at a place of the reply. It may be nil.
	bend func(sp *rollout.SamplingParams, place int)

	tables sync.Map
}

// table has the logprobs that a reply reports in one context, and the weights that it is drawn from.
type table struct{ logprobs, weights []float64 }

func (s *simulated) table(c int, sp rollout.SamplingParams) table {
	key := [...]float64{float64(c), sp.Temperature, sp.TopP, float64(sp.TopK), sp.MinP}
	if t, ok := s.tables.Load(key); ok {
		return t.(table)
	}
	random := rand.New(rand.NewPCG(s.seed, uint64(c)))
	logits := slices.Clone(s.model[c])
	for id := range logits {
		logits[id] += s.noise * random.NormFloat64()
	}
	t := table{logSoftmax(logits, 1), probabilities(logits, sp)}
	s.tables.Store(key, t)
	return t
}

func nextContext(c int, id rollout.TokenID) int { return (c + 1 + 5*int(id)) % contexts }

func (s *simulated) sample(_ context.Context, prompt rollout.Tokens, asked rollout.SamplingParams) (rollout.Completion, error) {
	random := rand.New(rand.NewPCG(s.seed, uint64(asked.Seed)))
	var reply rollout.Completion
	c := prompt.Len() % contexts
	for place := range asked.MaxTokens {
		sp := asked
		if s.bend != nil {
			s.bend(&sp, place)
		}
		t := s.table(c, sp)
		id := rollout.TokenID(pick(random, t.weights))
		reply.Tokens = append(reply.Tokens, id)
		reply.Logprobs = append(reply.Logprobs, float32(t.logprobs[id]))
		c = nextContext(c, id)
	}
	return reply, nil
}

func (s *simulated) score(_ context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]sampler.Position, error) {
	var logprobs, topLogprobs []float32
	var topIDs []rollout.TokenID
	c := prompt.Len() % contexts
	for _, id := range ids {
		logprobs = append(logprobs, float32(s.model[c][id]))
		for best := range rollout.TokenID(sampler.Ranks) {
			topIDs = append(topIDs, best)
			topLogprobs = append(topLogprobs, float32(s.model[c][best]))
		}
		c = nextContext(c, id)
	}
	return sampler.Positions(ids, logprobs, topIDs, topLogprobs), nil
}

func (s *simulated) server() sampler.Server {
	s.model = cmp.Or(s.model, newModel(s.seed))
	encode := func(text string) ([]rollout.TokenID, error) { return make([]rollout.TokenID, len(text)), nil }
	return sampler.Server{Vocabulary: vocabulary, Encode: encode, Seeded: s.sample, Score: s.score}
}

// anySampling returns a temperature from 0.5 to 1.5, and often some truncation.
func anySampling(seed uint64) rollout.SamplingParams {
	random := rand.New(rand.NewPCG(seed, 1))
	oneOf := func(values ...float64) float64 { return values[random.IntN(len(values))] }
	sp := rollout.SamplingParams{Temperature: oneOf(0.5, 0.7, 1, 1, 1.2, 1.5), TopP: 1}
	if random.IntN(2) == 0 {
		sp.TopP = oneOf(1, 0.95, 0.9, 0.8)
		sp.TopK = int(oneOf(0, 0, 5, 20, 50))
		sp.MinP = oneOf(0, 0, 0.05)
	}
	return sp
}
