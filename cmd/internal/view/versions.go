package view

import "focus/internal/rundir"

// byVersion draws the batches of a trainer, with one point for each version of the weights.
func byVersion(steps []rundir.Step) (out []curve) {
	for _, c := range []struct{ name, metric, weight string }{
		{"Reward by version", "reward/mean_with_dropped", "rollouts"},
		{"Length by version", "length/mean", "rollouts"},
		{"Staleness by version", "staleness/mean", "groups"},
	} {
		var points []point
		var versions []string
		var all, one average
		for _, s := range steps {
			value, known := s.Metrics[c.metric]
			if !known {
				continue
			}
			if n := len(points); n == 0 || versions[n-1] != string(s.Version) {
				points, versions, one = append(points, point{x: float64(n)}), append(versions, string(s.Version)), average{}
			}
			weight := max(1, s.Metrics[c.weight])
			all.add(value, weight)
			one.add(value, weight)
			points[len(points)-1].y = one.value
		}
		if len(points) > 1 {
			drawn := draw(c.name, "", all.value, points)
			drawn.From, drawn.To = versions[0], versions[len(versions)-1]
			out = append(out, drawn)
		}
	}
	return out
}

// average is a weighted mean.
type average struct{ value, weight float64 }

func (m *average) add(value, weight float64) {
	m.weight += weight
	m.value += (value - m.value) * weight / m.weight
}
