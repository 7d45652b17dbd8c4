package view

import (
	"net/http"

	"focus/cmd/internal/cli/metrics/progress"
	"focus/cmd/internal/job/rundir"
	"focus/dataset"
	"focus/rollout"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// metrics serves the last line of metrics.jsonl of each run to Prometheus.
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
	var files []rundir.File
	var ids []rollout.RunID
	for _, r := range c.runs {
		f := r.about()
		files = append(files, f)
		ids = append(ids, f.RunID)
	}
	for i, r := range namesOf(ids) {
		ofRun := prometheus.Labels{"run": r, "name": files[i].Name}
		send := func(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
			var keys, values []string
			for i := 0; i+1 < len(labels); i += 2 {
				keys, values = append(keys, labels[i]), append(values, labels[i+1])
			}
			out <- prometheus.MustNewConstMetric(prometheus.NewDesc("focus_"+name, help, keys, ofRun), kind, value, values...)
		}
		running := 0.0
		if rundir.Running(c.runs[i].dir) {
			running = 1
		}
		send(prometheus.GaugeValue, "running", "1 while a process writes the run.", running)
		last, _, _ := rundir.LastProgress(c.runs[i].dir) // the page of the run shows the error
		progress.Counts(last, send)
		progress.Servers(last, send)
		// Only the viewer has this name, because promtool refuses the word "summary" in it.
		send(prometheus.CounterValue, "unused_summary_tokens_total", "Tokens of background summaries that no rollout has used.", float64(last.UnusedSummaries.Tokens))
		// Queries use the series focus_reward_sum, and Prometheus wants such a name only in a summary or a histogram.
		rewards := prometheus.NewDesc("focus_reward", "Rewards of rollouts; divide the sum by the count for their mean.", nil, ofRun)
		out <- prometheus.MustNewConstSummary(rewards, uint64(last.Scored), last.Reward, nil)
	}
}

// about returns run.json. Unlike [run.look] it reads no file that grows with the run, unless run.json has no id.
func (r *run) about() rundir.File {
	f, _ := rundir.Read(r.dir) // the page of the run shows the error
	if f.RunID != "" {
		return f
	}
	if rows, err := dataset.Read(r.dir); err == nil {
		f.RunID = rows.Manifest.RunID
	}
	return f
}
