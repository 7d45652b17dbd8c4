package progress

import "strings"

// Rising keeps counters from falling between two scrapes. Prometheus would take a lower value for a restart, and would
// count all of it as new. The zero value has seen no scrape. It is not safe for concurrent use.
type Rising struct {
	series map[string]counted
}

// counted has the last count of a series, and the value that was served for it.
type counted struct{ count, served float64 }

// Value returns what to serve for the present count of a series. labels has the values of its labels.
func (r *Rising) Value(name string, count float64, labels ...string) float64 {
	if r.series == nil {
		r.series = map[string]counted{}
	}
	key := name + "\n" + strings.Join(labels, "\n")
	last := r.series[key]
	// A count of the run falls when a group starts again, and comes back as the group repeats its turns.
	served := max(last.served, count)
	if strings.HasPrefix(name, "server_") {
		// A count of a server falls for good, when the server is listed anew or the run is resumed.
		served = last.served + max(0, count-last.count)
	}
	r.series[key] = counted{count, served}
	return served
}
