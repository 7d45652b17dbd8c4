package view

import (
	"fmt"
	"net/http"

	"focus/dataset"
)

// maxHits is the most rollouts that a search in the text finds at once.
const maxHits = 100

// searchPage writes the rollouts whose messages have a text while it finds them. The search ends after
// maxHits, and when the browser leaves.
func (s *Server) searchPage(w http.ResponseWriter, a *asked, p *runPage, q dataset.Query) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	flush := http.NewResponseController(w)
	write := func(name string, data any) error {
		if err := templates().ExecuteTemplate(w, name, data); err != nil {
			return err
		}
		return flush.Flush()
	}
	if write("run-top", p) != nil {
		return // the browser has gone
	}
	all := a.selected(q, "")
	hits, seen, after := 0, 0, a.URL.Query().Get("after")
	var broken error
	for _, part := range a.Parts {
		members := map[int]bool{}
		for len(all) > 0 && all[0].part == part { // they are in the order of the parts
			r := all[0]
			all = all[1:]
			if after == "" {
				members[r.at] = true
			} else if r.id() == after {
				after = ""
			}
		}
		if len(members) == 0 {
			continue // only other rollouts are here, or those of an earlier page
		}
		for hit, err := range a.Run.Search(part.whole(), q.Text) {
			if err != nil {
				broken = err
				break
			}
			if a.Context().Err() != nil {
				return
			}
			if seen = hit.Searched; hit.At < 0 {
				if write("searching", fmt.Sprintf("%s of %s rollouts of %s searched", count(seen), count(len(part.ids)), part.head.Pair.Samples.Name)) != nil {
					return
				}
				continue
			}
			if !members[hit.At] {
				continue
			}
			if write("rollout-row", rolloutRow{p, place{part, hit.At}}) != nil {
				return
			}
			if hits++; hits == maxHits {
				p.Next = string(part.ids[hit.At])
				break
			}
		}
		if hits == maxHits || broken != nil {
			break
		}
	}
	p.Total = hits
	if broken != nil {
		p.Wrong = broken.Error()
	}
	_ = write("run-end", p)
}
