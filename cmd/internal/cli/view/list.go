package view

import (
	"net/http"
	"slices"
	"time"

	"focus/dataset"
)

// listed is a run or a training in the list of runs.
type listed struct {
	*snapshot
	R string
}

// Summary has the figures of its row.
func (l listed) Summary() dataset.Summary { return l.facts().sum }

// listPatience is how long the list waits for the indexes of all its small runs together.
const listPatience = 4 * patience

// listed returns all runs as they are now.
func (s *Server) listed() (all []listed) {
	began := time.Now()
	runs, names := s.named()
	for i, r := range runs {
		now := r.look()
		if !now.Ready() && time.Since(began) < listPatience {
			now = r.ready()
		}
		all = append(all, listed{now, names[i]})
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
	p := listPage{page: page{Root: "./", Title: "Runs"}, Runs: s.listed()}
	if len(p.Runs) == 1 && !p.Runs[0].IsEmpty() {
		w.Header().Set("Location", p.Runs[0].R+"/")
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	for i, l := range p.Runs {
		p.Refresh = p.Refresh || l.Loading()
		if l.R == r.URL.Query().Get("compare") {
			p.Chosen = &p.Runs[i]
		}
	}
	s.render(w, "runs", p)
}
