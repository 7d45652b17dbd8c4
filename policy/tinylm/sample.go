package tinylm

import (
	"math"
	"math/rand/v2"
)

// sampling says how a token is sampled. The zero value is greedy.
type sampling struct {
	Temperature float64 // logits are divided by it; 0 takes the most probable id, or the lowest of equally probable ones
	TopK        int     // keep the k most probable ids; 0 or less keeps all
	TopP        float64 // keep the most probable ids until their sum reaches this probability; 0 or ≥ 1 keeps all
	MinP        float64 // drop ids whose probability is less than this share of the highest; 0 keeps all
	Seed        uint64  // seed of this request's random numbers
}

// logprobMode says which distribution a logprob comes from.
type logprobMode uint8

const (
	// rawLogprobs is the model's softmax at temperature 1 without truncation.
	rawLogprobs logprobMode = iota
	// processedLogprobs is the distribution that the id was sampled from, after temperature and truncation. With greedy
	// sampling the logprobs are raw, as in vLLM.
	processedLogprobs
)

// sampler samples the ids of one request and computes their logprobs.
type sampler struct {
	sampling sampling
	mode     logprobMode
	rng      *rand.Rand
	weight   []float32 // e^((logit-max)/T) of each id, or 0 for a dropped id; padded
	ranks    []rank    // the result of sorted
}

// goldenGamma makes the two seeds of the generator different; any odd constant would do.
const goldenGamma = 0x9e3779b97f4a7c15

func newSampler(sampling sampling, mode logprobMode) *sampler {
	return &sampler{sampling: sampling, mode: mode, rng: rand.New(rand.NewPCG(sampling.Seed, sampling.Seed^goldenGamma))}
}

// draw samples an id and returns it with its logprob.
func (s *sampler) draw(logits []float32) (int32, float32) {
	if s.sampling.Temperature == 0 {
		id := int32(argmax(logits))
		return id, s.logprob(logits, id)
	}
	s.weigh(logits, s.sampling.Temperature)
	s.filter()
	total := s.total()
	id := s.pick(total)
	if s.mode == rawLogprobs {
		return id, s.logprob(logits, id)
	}
	return id, logShare(logits, id, s.sampling.Temperature, total)
}

// logprob returns the log-softmax of an id.
func (s *sampler) logprob(logits []float32, id int32) float32 {
	s.weigh(logits, 1)
	return logShare(logits, id, 1, s.total())
}

// logShare returns the logarithm of an id's weight divided by the total.
func logShare(logits []float32, id int32, temperature, total float64) float32 {
	top := logits[argmax(logits)]
	return float32((float64(logits[id])-float64(top))/temperature - ln(total))
}

func (s *sampler) weigh(logits []float32, temperature float64) {
	w := grow(&s.weight, padded(len(logits)))
	for i := copy(w, logits); i < len(w); i++ {
		w[i] = float32(math.Inf(-1))
	}
	// Limit the factor, so that the difference of two logits never becomes NaN.
	softmax(w, float32(min(max(1/temperature, math.SmallestNonzeroFloat32), math.MaxFloat32)))
}

func (s *sampler) total() float64 {
	var a, b, c, d float64
	for i := 0; i < len(s.weight); i += 4 {
		w := (*[4]float32)(s.weight[i:])
		a, b, c, d = a+float64(w[0]), b+float64(w[1]), c+float64(w[2]), d+float64(w[3])
	}
	return (a + b) + (c + d)
}

// pick samples an id with a probability in proportion to its weight.
func (s *sampler) pick(total float64) int32 {
	u := float64(s.rng.Float64() * total)
	for id, w := range s.weight {
		u -= float64(w)
		if u < 0 {
			return int32(id)
		}
	}
	// Rounding has left some of u, and that must not select a dropped id.
	last := len(s.weight) - 1
	for last > 0 && s.weight[last] == 0 {
		last--
	}
	return int32(last)
}

func argmax(logits []float32) int {
	best, top := 0, logits[0]
	for i, v := range logits {
		if v > top {
			best, top = i, v
		}
	}
	return best
}
