package metrics

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/cmd/internal/training"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/policy"
)

// fill gives each number below v a value, and each list and map one entry. So the tests cover a new count by themselves.
func fill(v reflect.Value, number func() int64) {
	switch {
	case !v.CanSet():
	case v.CanInt():
		v.SetInt(number())
	case v.CanFloat():
		v.SetFloat(float64(number()))
	case v.Kind() == reflect.String:
		v.SetString("text")
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), number)
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), number)
	case v.Kind() == reflect.Map && v.Type().Elem().Kind() == reflect.Int:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, number)
		fill(value, number)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	}
}

func filled[T any](number func() int64) (value T) {
	fill(reflect.ValueOf(&value).Elem(), number)
	return value
}

// cumulative returns the series that Prometheus takes for counters.
func cumulative(t require.TestingT, p *Process) map[string]float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(p)
	families, err := registry.Gather()
	require.NoError(t, err)
	series := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := fmt.Sprint(f.GetName(), m.GetLabel())
			series[name] = m.GetCounter().GetValue()
			series[name+" sum"] = m.GetSummary().GetSampleSum() + m.GetHistogram().GetSampleSum()
			series[name+" count"] = float64(m.GetSummary().GetSampleCount() + m.GetHistogram().GetSampleCount())
			for _, bucket := range m.GetHistogram().GetBucket() {
				series[fmt.Sprint(name, bucket.GetUpperBound())] = float64(bucket.GetCumulativeCount())
			}
		}
	}
	return series
}

func TestNoCounterFallsWhateverTheJobReports(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		number := func() int64 { return random.Int64N(100) - 20 }
		p := begun(filled[tally.Tally](number))
		// The session only adds to the groups of its steps.
		staleness := map[int]int{}
		if rapid.Bool().Draw(t, "trains") {
			p.Training = func() training.Totals {
				totals := filled[training.Totals](number)
				totals.Staleness = staleness
				return totals
			}
		}
		highest := map[string]float64{}
		for range 3 {
			staleness[random.IntN(40)]++
			now := filled[rundir.Progress](number)
			now.Servers[0].State = rapid.SampledFrom([]string{policy.ServerUp, policy.ServerLeft}).Draw(t, "server")
			p.Report(now)
			for name, value := range cumulative(t, p) {
				require.GreaterOrEqual(t, value, highest[name], name)
				highest[name] = value
			}
		}
	})
}
