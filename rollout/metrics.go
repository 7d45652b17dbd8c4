package rollout

import (
	"iter"
	"math"
	"strings"
	"unicode"
)

// maxMetricName is the maximum length of a metric's name, in bytes.
const maxMetricName = 100

// Metrics are numbers for charts, by their names. They change no reward and no digest, so they may be timings.
type Metrics map[string]float64

// Usable yields the metrics that can be stored and shown. It leaves out NaN, numbers beyond [MaxReward], and
// names that are empty, have over 100 bytes, or are not printable.
func (m Metrics) Usable() iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		for name, value := range m {
			if math.Abs(value) <= MaxReward && isMetricName(name) && !yield(name, value) {
				return
			}
		}
	}
}

func isMetricName(name string) bool {
	unprintable := func(r rune) bool { return r == unicode.ReplacementChar || !unicode.IsPrint(r) }
	return name != "" && len(name) <= maxMetricName && !strings.ContainsFunc(name, unprintable)
}

// With merges two sets of metrics into a new map, and keeps only the usable ones. A name that both sets have gets its
// value from later. The result is nil if no metric is left.
func (m Metrics) With(later Metrics) (both Metrics) {
	for _, from := range [...]Metrics{m, later} {
		for name, value := range from.Usable() {
			if both == nil {
				both = make(Metrics, len(from))
			}
			both[name] = value
		}
	}
	return both
}

// Metrics yields each usable metric of the environment, from the last step to the first, also of given turns.
// A name comes once for each step that has it.
func (s State) Metrics() iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		if !s.Settled.yieldMetrics(yield) {
			return
		}
		for t := range s.History() {
			if !t.Transition.yieldMetrics(yield) {
				return
			}
		}
	}
}

func (t *Transition) yieldMetrics(yield func(string, float64) bool) bool {
	if t == nil || t.Metrics == nil {
		return true
	}
	for name, value := range t.Metrics.Usable() {
		if !yield(name, value) {
			return false
		}
	}
	return true
}
