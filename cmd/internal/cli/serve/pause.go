package serve

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
)

// errAborted is the cause with which an abort ends the context of a sequence.
var errAborted = errors.New("the request was aborted")

// isAborted reports whether an abort has ended the context of a sequence.
func isAborted(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errAborted) }

// openSequence is a sequence that runs or waits.
type openSequence struct {
	// name is the id by which vLLM aborts it: the request's id, a hyphen, and the number of its prompt.
	name string
	// abort ends the sequence. It is nil for a sequence that scores its prompt, because a part of the scores is of no use.
	abort context.CancelCauseFunc
	// resumed is closed at the end of the pause in which the sequence arrived. It is nil if there was none.
	resumed chan struct{}
	ended   chan struct{}
}

// awaitResume returns when the pause in which the sequence arrived has ended.
func (q *openSequence) awaitResume(ctx context.Context) error {
	if q.resumed == nil {
		return nil
	}
	select {
	case <-q.resumed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// openSequences lets aborts and pauses find the sequences in the server.
type openSequences struct {
	mu  sync.Mutex
	all []*openSequence
	// resumed is closed at the end of the current pause. It is nil if the server is not paused.
	resumed chan struct{}
}

func (o *openSequences) add(q *openSequence) {
	o.mu.Lock()
	defer o.mu.Unlock()
	q.resumed = o.resumed
	q.ended = make(chan struct{})
	o.all = append(o.all, q)
}

func (o *openSequences) remove(q *openSequence) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all = slices.DeleteFunc(o.all, func(other *openSequence) bool { return other == q })
	close(q.ended)
}

// abort aborts the sequences with these names, or all if there is no name. It returns how many it has aborted.
func (o *openSequences) abort(names []string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	aborted := 0
	for _, q := range o.all {
		if q.abort != nil && (len(names) == 0 || slices.Contains(names, q.name)) {
			q.abort(errAborted)
			aborted++
		}
	}
	return aborted
}

// pause makes new sequences wait, and returns those that arrived before the pause.
func (o *openSequences) pause() (earlier []*openSequence) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.resumed == nil {
		o.resumed = make(chan struct{})
	}
	for _, q := range o.all {
		if q.resumed != o.resumed {
			earlier = append(earlier, q)
		}
	}
	return earlier
}

func (o *openSequences) resume() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.resumed != nil {
		close(o.resumed)
		o.resumed = nil
	}
}

func (o *openSequences) isPaused() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.resumed != nil
}

// abortRequests answers POST /abort_requests. Without ids it aborts all requests, as vLLM 0.32 does.
func (s *Server) abortRequests(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Names []string `json:"request_ids"`
	}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, s.config.MaxBody)).Decode(&call); err != nil {
		s.detail(w, http.StatusBadRequest, `send {"request_ids": [ID, ...]}, or {} to abort all requests`)
		return
	}
	aborted := s.open.abort(call.Names)
	if len(call.Names) > 0 {
		aborted = len(call.Names) // vLLM also counts the ids that it does not know
	}
	s.write(w, http.StatusOK, map[string]any{"status": "aborted", "aborted": aborted})
}

// pause answers POST /pause. It returns when the requests before it have ended, and later ones wait for resume. The
// mode abort, which is the default, aborts the earlier requests. The modes wait and keep let them finish.
func (s *Server) pause(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, r.Body, s.config.MaxBody)) // only then does net/http notice a client that leaves
	mode := r.URL.Query().Get("mode")
	if !slices.Contains([]string{"", "abort", "wait", "keep"}, mode) {
		s.refuse(w, r, badRequest("mode", "mode should be abort, wait or keep, got %.40q", mode))
		return
	}
	earlier := s.open.pause()
	if mode == "" || mode == "abort" {
		s.open.abort(nil)
	}
	for _, q := range earlier {
		select {
		case <-q.ended:
		case <-r.Context().Done():
			s.refuse(w, r, overloaded("the request was cancelled"))
			return
		}
	}
	s.write(w, http.StatusOK, map[string]string{"status": "paused"})
}

func (s *Server) resume(w http.ResponseWriter, _ *http.Request) {
	s.open.resume()
	s.write(w, http.StatusOK, map[string]string{"status": "resumed"})
}
