package view

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"time"
)

// change tells a browser that a run has changed: then Version is another one.
type change struct {
	Version string `json:"version"`
	// Rollouts is the number of rollouts that are indexed.
	Rollouts int `json:"rollouts"`
	// Ready says that no shard waits for its index.
	Ready bool `json:"ready"`
}

// changes returns the state of each run by its name.
func (s *Server) changes() map[string]change {
	runs := map[string]*run{}
	maps.Copy(runs, s.evaluations.named())
	for i, name := range s.names() {
		runs[name] = s.runs[i]
	}
	out := map[string]change{}
	for name, r := range runs {
		now := r.ready()
		out[name] = change{fmt.Sprintf("%d-%d-%d-%d-%t", now.Measured.UnixNano(), len(now.Parts), len(now.Damaged), len(now.Evaluations), now.Running), now.Indexed(), now.Ready()}
	}
	return out
}

// events sends the state of all runs if something has changed. A browser that cannot keep a
// stream open asks for one answer with ?once.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("once") {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(s.changes()) // the browser may have gone
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	flush := http.NewResponseController(w)
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for last := ""; ; {
		b, err := json.Marshal(s.changes())
		if err != nil {
			return
		}
		text := ": nothing new\n\n" // also finds out whether the browser has gone
		if string(b) != last {
			last = string(b)
			text = "data: " + last + "\n\n"
		}
		if _, err := w.Write([]byte(text)); err != nil || flush.Flush() != nil {
			return
		}
		select {
		case <-tick.C:
		case <-r.Context().Done():
			return
		case <-s.closing:
			return
		}
	}
}
