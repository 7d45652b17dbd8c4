package view

import (
	"net/http"
	"slices"
	"time"
)

// listed is a run or a training in the list of runs.
type listed struct {
	*snapshot
	R string
	// figures is nil if a page has opened the run. Otherwise it stands in for the index, which the snapshot lacks.
	figures *rowFigures
	// isCounted says that figures covers all shards of the snapshot.
	isCounted bool
}

// Summary has the figures of its row.
func (l listed) Summary() rowFigures {
	if l.figures == nil {
		return figuresOf(l.snapshot)
	}
	return *l.figures
}

// Ready reports whether the row counts all shards.
func (l listed) Ready() bool { return l.isCounted || l.figures == nil && l.snapshot.Ready() }

// Loading is [snapshot.Loading] for the row.
func (l listed) Loading() bool { return !l.Running && !l.Ready() }

// Damaged reports whether a shard cannot be read.
func (l listed) Damaged() bool { return l.Summary().isDamaged }

// listPatience is how long the list waits for the indexes of all its small runs together.
const listPatience = 4 * patience

// listed returns all runs as they are now.
func (s *Server) listed() (all []listed) {
	began := time.Now()
	runs, names := s.named()
	for i, r := range runs {
		l := r.listed(s.counters)
		if !l.Ready() && time.Since(began) < listPatience {
			r.waitForRow()
			l = r.listed(s.counters)
		}
		l.R = names[i]
		all = append(all, l)
	}
	return all
}

// maxOffered is the most runs of a list in which each row has a link to its comparison with each other run.
const maxOffered = 6

// listPage is the list of runs.
type listPage struct {
	page
	Runs []listed
	// Chosen is the run that the reader wants to compare with another one, in a long list. It can be nil.
	Chosen *listed
}

// IsLong reports whether the reader has to choose the two runs of a comparison one after the other.
func (p listPage) IsLong() bool { return len(p.Runs) > maxOffered }

// HasTraining reports whether a row has steps.
func (p listPage) HasTraining() bool {
	return slices.ContainsFunc(p.Runs, func(l listed) bool { return l.LastStep() > 0 })
}

// list shows the runs. A single one opens at once.
func (s *Server) list(w http.ResponseWriter, r *http.Request) {
	if runs, names := s.named(); len(runs) == 1 && !runs[0].look().IsEmpty() {
		w.Header().Set("Location", names[0]+"/")
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	p := listPage{page: page{Root: "./", Title: "Runs"}, Runs: s.listed()}
	for i, l := range p.Runs {
		if l.R == r.URL.Query().Get("compare") {
			p.Chosen = &p.Runs[i]
		}
	}
	s.render(w, "runs", p)
}
