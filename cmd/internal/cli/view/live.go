package view

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"
)

// change tells a browser that a run has changed: then Version is another one.
type change struct {
	Version string `json:"version"`
	// Rollouts is the number of rollouts that are indexed.
	Rollouts int `json:"rollouts"`
	// Ready says that no shard waits for its index.
	Ready bool `json:"ready"`
	// Running says that a job writes the run.
	Running bool `json:"running"`
}

// Stamp returns a text that changes with everything that the page of the run shows above its table.
func (s *snapshot) Stamp() string {
	// A job that hangs changes no file, but the warning about its silence has to appear and to count on.
	var quiet time.Duration
	if since := time.Since(s.Measured); s.Running && !s.Measured.IsZero() && since > silence {
		quiet = since.Truncate(silence / 2)
	}
	return fmt.Sprint(s.Measured.UnixNano(), s.Pairs, len(s.Parts), len(s.Damaged), len(s.Evaluations), len(s.Training.Steps),
		len(s.Notices), len(s.Starts), s.Running, s.Manifest.State, s.Trouble != "", quiet)
}

// changes returns the state of each run by its name.
func (s *Server) changes() map[string]change {
	out := map[string]change{}
	note := func(name string, now *snapshot) {
		out[name] = change{now.Stamp(), now.Indexed(), now.Ready(), now.Running}
	}
	for name, e := range s.evaluations.named() {
		note(name, e.ready())
	}
	runs, names := s.named()
	for i, r := range runs {
		if row, isOnlyRow := r.changeOfRow(); isOnlyRow {
			out[names[i]] = row
		} else {
			note(names[i], r.ready())
		}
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
	s.streams.RLock()
	defer s.streams.RUnlock()
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	var last map[string]change
	for {
		// An event without news tells the browser that the server is there, and the server whether the browser is.
		name, news := "same", map[string]change{}
		if now := s.changes(); last == nil || !maps.Equal(now, last) {
			name, news = "changed", now
			last = now
		}
		if sendEvent(w, name, news) != nil {
			return
		}
		select {
		case <-tick.C:
		case <-r.Context().Done():
			return
		case <-s.closing:
			s.sendLast(r.Context(), w)
			return
		}
	}
}

// A server that ends waits at most lastIndexWait for the index of the newest shards, and at most browserWait for a
// browser. Both are long enough for a loaded machine, and a wait ends as soon as its reason has gone.
const (
	lastIndexWait = 30 * time.Second
	browserWait   = 30 * time.Second
)

// sendLast sends the final state of the runs. It returns when the browser has closed the stream, which it does after
// all its tabs have fetched their pages.
func (s *Server) sendLast(ctx context.Context, w http.ResponseWriter) {
	var final map[string]change
	isUnread := func(c change) bool { return !c.Ready }
	for began := time.Now(); time.Since(began) < lastIndexWait; {
		// The last look at the files can be from before the end of the job, and it counts for this long.
		select {
		case <-time.After(lookEvery):
		case <-ctx.Done():
			return
		}
		final = s.changes()
		if !slices.ContainsFunc(slices.Collect(maps.Values(final)), isUnread) {
			break
		}
	}
	if sendEvent(w, "last", final) != nil {
		return
	}
	select {
	case <-ctx.Done():
	case <-time.After(browserWait):
	}
}

func sendEvent(w http.ResponseWriter, name string, runs map[string]change) error {
	b, err := json.Marshal(runs)
	if err != nil {
		return err
	}
	out := http.NewResponseController(w)
	// A browser that reads nothing must not hold up Stop. Only a writer without a connection has no deadlines.
	_ = out.SetWriteDeadline(time.Now().Add(browserWait))
	if _, err := fmt.Fprintf(w, "event: %s\ndata: %s\n\n", name, b); err != nil {
		return err
	}
	return out.Flush()
}

// Stop gives the open pages the final state of their runs, and ends the streams of events. It returns at once if no
// page is open, and otherwise when the pages have that state or the limits have passed. Call it once, before the
// HTTP server shuts down.
func (s *Server) Stop() {
	close(s.closing)
	s.streams.Lock() // it waits for all streams
	defer s.streams.Unlock()
}
