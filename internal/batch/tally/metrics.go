package tally

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"focus/internal/turn/scoring"
	"focus/rollout"
)

// MaxMetrics keeps a job that makes new names in each rollout from filling the memory and the charts.
const MaxMetrics = 128

// A metric of a reward is named rewards/NAME/KEY. One of the environment is named env/KEY for its last value
// in a rollout, and env_sum/KEY and env_mean/KEY for its sum and mean over the steps.
const (
	ofReward = "rewards/"
	ofEnv    = "env/"
	ofSums   = "env_sum/"
	ofMeans  = "env_mean/"
)

// IsMetric reports whether a key of a batch's metrics comes from a reward or the environment.
func IsMetric(key string) bool { return rankOf(key) >= 0 }

// CompareMetrics orders the names of metrics for a list that may be cut: the metrics of rewards first, and sums over
// steps last.
func CompareMetrics(a, b string) int { return cmp.Or(rankOf(a)-rankOf(b), cmp.Compare(a, b)) }

func rankOf(key string) int {
	return slices.IndexFunc([]string{ofReward, ofEnv, ofMeans, ofSums}, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// Reported has the numbers that rewards and environments report beside their scores.
type Reported struct {
	// Metrics has the other numbers of the rewards and the environment. MoreMetrics says that there were over
	// [MaxMetrics] names.
	Metrics     map[string]MetricCount `json:"metrics,omitempty"`
	MoreMetrics bool                   `json:"more_metrics,omitempty"`
}

func (r *Reported) add(o *Reported) {
	for name, c := range o.Metrics {
		r.metric(name, c)
	}
	r.MoreMetrics = r.MoreMetrics || o.MoreMetrics
	r.trimMetrics()
}

// MetricCount adds up a number that a reward or the environment reports.
type MetricCount struct {
	// Rollouts counts those that have the number, and Sum adds up their last values.
	Rollouts int     `json:"rollouts"`
	Sum      float64 `json:"sum"`
	// Steps counts the steps that have it. StepSum adds up their values, and MeanSum the mean of each rollout.
	Steps   int     `json:"steps,omitempty"`
	StepSum float64 `json:"step_sum,omitempty"`
	MeanSum float64 `json:"mean_sum,omitempty"`
}

// Mean is the mean of a metric over the rollouts that have it.
type Mean struct {
	Name     string
	Value    float64
	Rollouts int
}

// Means returns the means of all metrics, in the order of [CompareMetrics].
func (r Reported) Means() (out []Mean) {
	for name, c := range r.Metrics {
		n := float64(c.Rollouts)
		out = append(out, Mean{name, c.Sum / n, c.Rollouts})
		// A number that each rollout has once, such as one of get_reward, would give three equal charts.
		if c.Steps > c.Rollouts {
			key := strings.TrimPrefix(name, ofEnv)
			out = append(out, Mean{ofMeans + key, c.MeanSum / n, c.Rollouts}, Mean{ofSums + key, c.StepSum / n, c.Rollouts})
		}
	}
	slices.SortFunc(out, func(a, b Mean) int { return CompareMetrics(a.Name, b.Name) })
	return out
}

// countMetrics counts the numbers of a rollout that has ended.
func (r *Reported) countMetrics(s rollout.State) {
	for _, p := range s.Parts {
		if p.Failure != nil {
			continue
		}
		for key, value := range scoring.MetricsBeside(p.Extra).Usable() {
			r.metric(ofReward+p.Name+"/"+key, MetricCount{Rollouts: 1, Sum: value})
		}
	}
	own := map[string]MetricCount{}
	for key, value := range s.Metrics() {
		c, seen := own[key]
		if !seen {
			c = MetricCount{Rollouts: 1, Sum: value} // the last step comes first
		}
		c.Steps++
		c.StepSum += value
		own[key] = c
	}
	for key, c := range own {
		c.MeanSum = c.StepSum / float64(c.Steps)
		r.metric(ofEnv+key, c)
	}
	r.trimMetrics()
}

func (r *Reported) metric(name string, c MetricCount) {
	if r.Metrics == nil {
		r.Metrics = map[string]MetricCount{}
	}
	o := r.Metrics[name]
	r.Metrics[name] = MetricCount{
		Rollouts: o.Rollouts + c.Rollouts, Sum: o.Sum + c.Sum,
		Steps: o.Steps + c.Steps, StepSum: o.StepSum + c.StepSum, MeanSum: o.MeanSum + c.MeanSum,
	}
}

// trimMetrics keeps the names that most rollouts have, so that `acc` outlives names such as `test_8f3a`.
func (r *Reported) trimMetrics() {
	if len(r.Metrics) <= MaxMetrics {
		return
	}
	names := slices.SortedFunc(maps.Keys(r.Metrics), func(a, b string) int {
		x, y := r.Metrics[a], r.Metrics[b]
		return cmp.Or(y.Rollouts-x.Rollouts, rankOf(a)-rankOf(b), y.Steps-x.Steps, len(a)-len(b), cmp.Compare(a, b))
	})
	for _, name := range names[MaxMetrics:] {
		delete(r.Metrics, name)
	}
	r.MoreMetrics = true
}
