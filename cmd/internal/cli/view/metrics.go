package view

import (
	"net/http"
	"sync"

	"focus/cmd/internal/cli/metrics/progress"
	"focus/internal/batch/rundir"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// metrics serves the last line of metrics.jsonl of each run to Prometheus. Of a training, that is its newest run.
func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	reg := prometheus.NewRegistry()
	reg.MustRegister(collector{s})
	promhttp.HandlerFor(reg, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// collector reads the numbers when they are asked for.
type collector struct{ *Server }

// Describe sends nothing, because the labels depend on the runs.
func (c collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	runs, names := c.named()
	for i, r := range runs {
		r.collect(out, prometheus.Labels{"run": names[i], "name": r.about().job})
	}
}

// scraped is what the scrapes of a run remember.
type scraped struct {
	mu      sync.Mutex
	dir     string
	elapsed float64
	rising  progress.Rising
}

func (r *run) collect(out chan<- prometheus.Metric, ofRun prometheus.Labels) {
	s := &r.scraped
	s.mu.Lock()
	defer s.mu.Unlock()
	dirs := r.dirs()
	newest := dirs[len(dirs)-1]
	last, _, err := rundir.LastProgress(newest) // the page of the run shows the error
	if err == nil {
		if last.Elapsed < s.elapsed || newest != s.dir {
			s.rising = progress.Rising{} // a new run has replaced it, so its counters do begin again
		}
		s.elapsed, s.dir = last.Elapsed, newest
	}
	progress.Stored(newest, last, func(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
		var keys, values []string
		for i := 0; i+1 < len(labels); i += 2 {
			keys = append(keys, labels[i])
			values = append(values, labels[i+1])
		}
		if kind == prometheus.CounterValue {
			value = s.rising.Value(name, value, values...)
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("focus_"+name, help, keys, ofRun), kind, value, values...)
	})
}
