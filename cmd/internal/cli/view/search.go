package view

import (
	"fmt"
	"net/http"
	"slices"

	"focus/dataset"
)

// streamedPage writes a page in pieces.
type streamedPage struct{ http.ResponseWriter }

// write returns an error if the browser has gone.
func (w streamedPage) write(name string, data any) error {
	if err := templates().ExecuteTemplate(w, name, data); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// searchPage writes the page of a run while it reads the rows of the rollouts. The search ends when the table is full,
// and when the browser leaves.
func (s *Server) searchPage(w http.ResponseWriter, a *asked, p *runPage, q dataset.Query) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	out := streamedPage{w}
	if out.write("run-top", p) != nil {
		return
	}
	f := s.finderOf(a, q)
	f.beforeReading = func() error {
		progress := fmt.Sprintf("Searching: %s read.", plural(f.read, "rollout"))
		if p.Show == showRollouts {
			return out.write("searching-row", progress)
		}
		return out.write("searching", progress)
	}
	write := p.writeFoundTable
	if p.Show == showRollouts {
		write = p.writeFoundRollouts
	}
	if err := write(out, f); err != nil {
		p.Broken = err.Error()
	}
	_ = out.write("run-end", p) // the browser may have gone
}

// writeFoundRollouts searches the rollouts in the order of the table, and writes each row as soon as it is found.
func (p *runPage) writeFoundRollouts(out streamedPage, f *finder) error {
	all := f.selected(f.q, p.Sort)
	if p.After != "" {
		all = all[slices.IndexFunc(all, func(at place) bool { return at.id() == p.After })+1:]
	}
	last := ""
	for _, at := range all {
		found, err := f.finds(at)
		switch {
		case err != nil:
			return err
		case !found:
			continue
		case p.Total == pageRows:
			p.Next = last
			return nil
		}
		if err := out.write("rollout-row", rolloutRow{p, at}); err != nil {
			return err
		}
		p.Total++
		last = at.id()
	}
	if p.Total > 0 {
		return nil
	}
	p.Why = f.whyNothing(f.q)
	return out.write("run-rows", p)
}

// writeFoundTable writes the table of tasks or of mistakes, which needs the whole result.
func (p *runPage) writeFoundTable(out streamedPage, f *finder) error {
	if p.Show == showMistakes {
		f.selects = matchesAlsoAsProbe
	}
	found, err := f.narrowed()
	if err != nil {
		return err
	}
	p.fillTable(f.asked, found)
	return out.write("run-rows", p)
}
