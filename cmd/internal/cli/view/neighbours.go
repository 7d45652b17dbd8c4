package view

import (
	"errors"
	"net/http"
	"net/url"
	"slices"

	"focus/dataset"
)

// neighbour is the rollout before or after the one of a page, in the list that the reader came from.
type neighbour struct {
	// ID is empty if there is none.
	ID string
	// Seek is the value of `seek` in an address that searches on. ID is then that of the page itself.
	Seek string
}

// directions are the values of `seek`.
var directions = map[string]int{"previous": -1, "next": 1}

// blocksForNeighbour is how many blocks the page of a rollout reads for one link. If the next rollout with a text is
// farther away, the search goes on only when the reader follows the link.
const blocksForNeighbour = 1

var errFarAway = errors.New("the neighbour is far away")

// search applies the query of the list that the reader came from.
func (s *Server) search(p *rolloutPage, a *asked, at place) {
	// A wrong query selects nothing, and the page of its list says why.
	q, err := a.queryOf(p.Find)
	if err != nil {
		return
	}
	p.Anchor, p.Phrases = anchorOf(q), q.Phrases
	p.This.find(q, a.tok)
	// The next rollout of the list can be of another task than the one from the other run.
	if p.Other != nil {
		return
	}
	list := a.selected(q, p.Order)
	p.Prev = s.finderOf(a, q).nearNeighbour(list, at, "previous")
	p.Next = s.finderOf(a, q).nearNeighbour(list, at, "next")
}

func (f *finder) nearNeighbour(list []place, at place, direction string) neighbour {
	blocks := 0
	f.beforeReading = func() error {
		blocks++
		if blocks > blocksForNeighbour {
			return errFarAway
		}
		return nil
	}
	id, err := f.neighbourOf(list, at, directions[direction])
	if err != nil {
		return neighbour{at.id(), direction} // if a file is damaged, that page says so
	}
	return neighbour{ID: id}
}

// neighbourOf returns the id of the nearest rollout of a list that has a page and is found, or "". by is 1 or −1.
func (f *finder) neighbourOf(list []place, at place, by int) (string, error) {
	own := slices.Index(list, at)
	for i := own + by; own >= 0 && i >= 0 && i < len(list); i += by {
		found, err := f.finds(list[i])
		if err != nil {
			return "", err
		}
		if found && list[i].id() != "" {
			return list[i].id(), nil
		}
	}
	return "", nil
}

// seek leads to the neighbour of a rollout, however far away it is.
func (s *Server) seek(w http.ResponseWriter, a *asked, at place) {
	form := a.URL.Query()
	direction := form.Get("seek")
	q, err := a.queryOf(form.Get("q"))
	if err == nil && directions[direction] == 0 {
		err = errors.New("seek in the address: want next or previous")
	}
	if err != nil {
		s.refuse(w, a.Request, http.StatusBadRequest, err)
		return
	}
	id, err := s.finderOf(a, q).neighbourOf(a.selected(q, form.Get("sort")), at, directions[direction])
	switch {
	case err != nil:
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
	case id == "":
		s.refuse(w, a.Request, http.StatusNotFound, errors.New("the list has no "+direction+" rollout that matches "+form.Get("q")))
	default:
		form.Del("seek")
		w.Header().Set("Location", "./"+url.PathEscape(id)+"?"+form.Encode())
		w.WriteHeader(http.StatusSeeOther)
	}
}

// anchorOf returns where the rollouts of a list open.
func anchorOf(q dataset.Query) string {
	if q.AboutTurns() || needsRows(q) {
		return foundAnchor
	}
	return diffAnchor
}
