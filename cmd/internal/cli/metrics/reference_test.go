package metrics

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/metrics/progress"
	"focus/cmd/internal/cluster"
	"focus/cmd/internal/training"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

var update = flag.Bool("update", false, "write docs/reference/metrics.md")

const (
	repository = "../../../../"
	reference  = repository + "docs/reference/metrics.md"
)

const opening = `# Metrics

This page lists what focus serves at '/metrics'. [The guide to operation](../guides/operation.md#a-training-without-an-operator) shows how to switch that on. This query gives the mean reward of the last 15 minutes:

'''promql
(rate(focus_reward_positive_total[15m]) - rate(focus_reward_negative_total[15m])) / rate(focus_rollouts_scored_total[15m])
'''

The cluster example has [more queries](../../examples/cluster/dashboard.yaml) and [alerts](../../examples/cluster/alerts.yaml).

- The column "served by" names the commands of focus. 'job' also serves a Python 'Job' and the plug-ins.
- 'run', 'job' and 'work' add the label 'command', and serve the usual 'process_' metrics. Their counters begin at 0 in each process, and never fall.
- 'view' adds the labels 'run' and 'name'. Its counters cover the whole run, and fall only if a new run replaces it.
- A series with a cause, a code or a reason can be missing until that has first occurred.

| metric | type | labels | served by | meaning |
|---|---|---|---|---|
`

// described is a line of the reference.
type described struct {
	kind, help       string
	labels, commands []string
}

// served returns the metrics of all commands, from processes in which everything has occurred.
func served(t *testing.T) map[string]described {
	all := map[string]described{}
	add := func(command, name string, d described) {
		d.commands = slices.Compact(append(all[name].commands, command))
		all[name] = d
	}
	one := func() int64 { return 1 }
	now := filled[rundir.Progress](one)
	for _, command := range []string{"run", "job", "work"} {
		p := New(command, &secret.Set{})
		p.Warn(notice.Warning{Code: notice.KeyUnused})
		if command == "job" {
			p.Training = func() training.Totals { return filled[training.Totals](one) }
		}
		if command != "work" {
			p.Began(tally.Tally{})
		}
		p.Watch(cluster.Activity{Progress: now})
		registry := prometheus.NewRegistry()
		registry.MustRegister(p)
		families, err := registry.Gather()
		require.NoError(t, err)
		for _, f := range families {
			d := described{kind: strings.ToLower(f.GetType().String()), help: f.GetHelp()}
			for _, l := range f.GetMetric()[0].GetLabel() {
				if l.GetName() != "command" {
					d.labels = append(d.labels, "`"+l.GetName()+"`")
				}
			}
			add(command, f.GetName(), d)
		}
	}
	progress.Stored(t.TempDir(), now, func(kind prometheus.ValueType, name, help string, _ float64, labels ...string) {
		d := described{kind: strings.ToLower(kind.ToDTO().String()), help: help}
		for pair := range slices.Chunk(labels, 2) {
			d.labels = append(d.labels, "`"+pair[0]+"`")
		}
		add("view", "focus_"+name, d)
	})
	return all
}

func TestTheReferenceIsCurrent(t *testing.T) {
	all := served(t)
	var page strings.Builder
	page.WriteString(strings.ReplaceAll(opening, "'", "`"))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		d := all[name]
		fmt.Fprintf(&page, "| `%s` | %s | %s | %s | %s |\n", name, d.kind, strings.Join(d.labels, ", "), strings.Join(d.commands, ", "), d.help)
	}
	if *update {
		require.NoError(t, os.WriteFile(reference, []byte(page.String()), 0o600))
	}
	stored, err := os.ReadFile(reference)
	require.NoError(t, err)
	require.Equal(t, page.String(), string(stored), "run .ci/generate")
}

func TestTheReferenceHasEachMetricThatIsNamed(t *testing.T) {
	all := served(t)
	inCode := regexp.MustCompile(`(?:\((?:counter|gauge), |desc\()"(\w+)"`)
	inQuery := regexp.MustCompile(`\bfocus_(\w+?)(?:_count|_sum|_bucket)?\b`)
	for file, name := range map[string]*regexp.Regexp{
		"collect.go": inCode, "progress/progress.go": inCode, reference: inQuery,
		repository + "examples/cluster/alerts.yaml": inQuery, repository + "examples/cluster/dashboard.yaml": inQuery,
	} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		found := name.FindAllStringSubmatch(string(text), -1)
		require.NotEmpty(t, found, file)
		for _, match := range found {
			assert.Contains(t, all, "focus_"+match[1], file)
		}
	}
}
