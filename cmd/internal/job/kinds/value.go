package kinds

import (
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/method"
	"focus/internal/config"
	"focus/search/value"
)

// RegisterValue implements [focus/cmd.RegisterValue].
func RegisterValue[C any](r *job.Registry, kind, doc string, build func(C) (job.ValueModel, error)) {
	config.Register(&r.Values, kind, doc, func(_ job.Deps, c C) (job.ValueModel, error) { return build(c) })
}

// registerValue adds the value models that come with focus.
func registerValue(r *job.Registry) {
	config.RegisterDefaults(&r.Values, "http", "a server of your own that estimates values; see `focus help reference/trees`", value.Defaults(),
		func(_ job.Deps, c value.Config) (job.ValueModel, error) {
			m, err := value.New(c)
			if err != nil {
				return job.ValueModel{}, err
			}
			return job.ValueModel{Values: m.Values, Reads: m.Reads, Try: m.Try, Failures: m.Failures, Close: m.Close}, nil
		})
	job.Register(&r.Values, job.Kind{Name: "python", Doc: "a function that you have written in Python, which reads the text of nodes", PathIsFile: true, ReadsEpisode: true, InPython: true},
		func(d job.Deps, c method.ValueConfig) (job.ValueModel, error) {
			v, err := job.MethodsOf(d).NewValue(d.Context, c)
			return job.ValueInPython(v), err
		})
}
