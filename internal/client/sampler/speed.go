package sampler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"focus/rollout"
)

const (
	// A seed costs time for each request of a batch. So the batch grows fourfold while that pays and is quick.
	firstSpeedBatch = 16
	lastSpeedBatch  = 256
	slowBatch       = 2 * time.Second
	leastGrowth     = 1.5
	// tooSlowBatch is the time of a first batch after which the others would take minutes.
	tooSlowBatch = 20 * time.Second
	// speedRounds is how often each kind of batch is timed.
	speedRounds = 3
	// leastGain is the ratio of speeds for which it is worth giving up seeds.
	leastGain = 1.1
)

// Speed is how fast a server samples short replies.
type Speed struct {
	// Batch is the number of requests at once.
	Batch int `json:"batch"`
	// Seeded and Unseeded are the medians of the tokens per second.
	Seeded   float64 `json:"tokens_per_second_with_seeds"`
	Unseeded float64 `json:"tokens_per_second_without_seeds"`
	// SeedsAreSlow says that the gain without seeds is at least 10 %, and larger than the spread of the rounds.
	SeedsAreSlow bool `json:"seeds_are_slow"`
}

// MeasureSpeed times batches with and without seeds, in turns. s.Unseeded must not be nil.
func MeasureSpeed(ctx context.Context, s Server, sp rollout.SamplingParams) (Speed, error) {
	prompts, err := s.prompts()
	if err != nil {
		return Speed{}, err
	}
	w := stopwatch{prompts: prompts[:1], sampling: sp}
	size := w.fullBatch(ctx, s)
	w.time(ctx, s.Seeded, size) // a server may compile a kernel for its first batch of a kind
	var seeded, unseeded []float64
	for range speedRounds {
		rate, _ := w.time(ctx, s.Unseeded, size)
		unseeded = append(unseeded, rate)
		rate, _ = w.time(ctx, s.Seeded, size)
		seeded = append(seeded, rate)
	}
	slices.Sort(seeded)
	slices.Sort(unseeded)
	speed := Speed{Batch: size, Seeded: seeded[speedRounds/2], Unseeded: unseeded[speedRounds/2]}
	speed.SeedsAreSlow = speed.Unseeded >= leastGain*speed.Seeded && slices.Min(unseeded) > slices.Max(seeded)
	return speed, w.err
}

// stopwatch times batches. After an error it sends no more.
type stopwatch struct {
	batches
	err error
}

// fullBatch returns a number of requests that keeps the server busy.
func (w *stopwatch) fullBatch(ctx context.Context, s Server) int {
	size := s.batchSize(firstSpeedBatch)
	rate, took := w.time(ctx, s.Unseeded, size)
	for size < s.batchSize(lastSpeedBatch) && took < slowBatch {
		larger := s.batchSize(4 * size)
		before := rate
		rate, took = w.time(ctx, s.Unseeded, larger)
		if rate < leastGrowth*before {
			break
		}
		size = larger
	}
	return size
}

// time returns the tokens per second of one batch, and its duration.
func (w *stopwatch) time(ctx context.Context, sample Sample, size int) (rate float64, took time.Duration) {
	if w.err != nil {
		return 0, 0
	}
	began := time.Now()
	tokens := 0
	for _, r := range w.next(ctx, sample, size) {
		tokens += len(r.Tokens)
		if r.err != nil {
			w.err = r.err
		}
	}
	took = max(time.Since(began), time.Nanosecond)
	if took > tooSlowBatch && w.count == 1 {
		w.err = fmt.Errorf("%d short replies took %s", size, took.Round(time.Second))
	}
	return float64(tokens) / took.Seconds(), took
}
