package view

import (
	"focus/internal/batch/rundir"
	"focus/internal/host/account"
)

// timeLine is a part of the account of a run, in seconds.
type timeLine struct {
	Name          string
	Mean, Slowest float64
}

// TimeLines returns the parts of the run's account, or nil if it has none.
func (p *runPage) TimeLines() (lines []timeLine) {
	a := p.Run.Last.Seconds
	if a.Rollouts == 0 {
		return nil
	}
	slowest := account.Parts(a.Slowest)
	for i, mean := range account.Parts(a.Mean) {
		lines = append(lines, timeLine{mean.Name, mean.Seconds, slowest[i].Seconds})
	}
	if line, ok := handOverOf(p.Run.Training.Steps); ok {
		lines = append(lines, line)
	}
	return lines
}

// handOverOf returns the mean and the longest hand-over of the batches that have one.
func handOverOf(steps []rundir.Step) (line timeLine, ok bool) {
	var mean average
	for _, s := range steps {
		if seconds, known := s.Metrics[rundir.HandOver]; known {
			mean.add(seconds, 1)
			line = timeLine{"hand-over of a batch", mean.value, max(line.Slowest, seconds)}
			ok = true
		}
	}
	return line, ok
}
