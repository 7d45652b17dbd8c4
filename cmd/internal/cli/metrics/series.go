package metrics

import (
	"net/url"

	"github.com/prometheus/client_golang/prometheus"

	"focus/internal/fault/secret"
	"focus/internal/text/lazyregexp"
)

// maxSeries is the most series of a metric whose label a user's Go code can choose, such as the cause of a failure.
const maxSeries = 64

// other replaces a value of a label that cannot be shown.
const other = "other"

var plainName = lazyregexp.New(`^[\w:.-]{1,48}$`)

// seriesKey names a series. No metric has more than two labels of its own.
type seriesKey struct {
	name   string
	labels [2]label
}

type label struct{ name, value string }

type sample struct {
	kind  prometheus.ValueType
	help  string
	value float64
}

// seriesSet collects the values of one scrape. Values whose labels are shown alike are added up.
type seriesSet struct {
	secrets *secret.Set
	samples map[seriesKey]sample
	// shown has the values that each metric has shown for a cause. It lasts for the whole process.
	shown map[string]map[string]bool
}

// add implements [focus/cmd/internal/cli/metrics/progress.Send].
func (s seriesSet) add(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
	key := seriesKey{name: name}
	for i := range len(labels) / 2 {
		key.labels[i] = label{labels[2*i], s.shownValue(name, labels[2*i], labels[2*i+1])}
	}
	s.samples[key] = sample{kind, help, s.samples[key].value + value}
}

// shownValue returns the value of a label without a secret or a free text.
func (s seriesSet) shownValue(metric, label, value string) string {
	if label == "server" {
		return origin(value)
	}
	if !plainName.MatchString(value) || s.secrets.Hide(value) != value {
		return other
	}
	if label != "cause" {
		return value
	}
	if s.shown[metric] == nil {
		s.shown[metric] = map[string]bool{}
	}
	if len(s.shown[metric]) >= maxSeries && !s.shown[metric][value] {
		return other
	}
	s.shown[metric][value] = true
	return value
}

// origin leaves out the user, the path and the query of an address, because each of them can be a key.
func origin(address string) string {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Host == "" {
		return other
	}
	return parsed.Scheme + "://" + parsed.Host
}
