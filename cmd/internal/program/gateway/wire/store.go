package wire

import (
	"net/http"
	"strings"
	"sync"

	"github.com/tidwall/gjson"
)

// This file follows openai/resources/responses/responses.py of openai 3.69.1.

// Store keeps the responses of one session, so that a program can name them and their items. Its zero value is
// empty. It is safe for concurrent use, and a nil Store keeps nothing.
type Store struct {
	mu sync.Mutex
	// responses has each response by its id, or nil if it is deleted. items has the JSON of each item by its id.
	responses map[string]*storedResponse
	items     map[string]string
	// inputs has one copy of each item of an input. A program that sends its whole history repeats most of them.
	inputs map[string]string
	// threads has the thread of each reply that is in one, by its [Reply.ID].
	threads map[string]*thread
}

// storedResponse is what is needed to write a response again.
type storedResponse struct {
	req     Request
	id      string
	created int
	reply   Reply
}

// put keeps the response that an answer is about to send, and its thread if it has one.
func (s *Store) put(a *Answer) {
	if s != nil && a.req.thread != nil {
		s.putThread(a.id, a.req.thread)
	}
	if s == nil || a.req.API != Responses {
		return
	}
	stored := &storedResponse{req: *a.req, id: a.id, created: a.created, reply: a.reply}
	stored.req.Messages = nil
	stored.req.Tools = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.responses == nil {
		s.responses = map[string]*storedResponse{}
		s.items = map[string]string{}
	}
	s.responses[newID("resp", a.id)] = stored
	for _, item := range (responsesFormat{}).items(a) {
		s.items[item.id] = string(appendJSON(nil, item.with(item.atEnd)))
	}
}

// item returns the JSON of an item of an output or of an input, or an empty string.
func (s *Store) item(id string) string {
	if s == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if item := s.items[id]; item != "" {
		return item
	}
	return s.inputItem(id)
}

// isReference reports whether an item of a Responses input only names another item. The SDK's type for such a reference
// requires no field but the id.
func isReference(item fields) bool {
	if item["type"].Type == gjson.Null {
		return item["id"].Exists() && !item["role"].Exists()
	}
	return item["type"].Str == "item_reference"
}

// resolve returns the item that a reference names, and any other item as it is. The Vercel AI SDK 6 sends the
// reasoning and the text of earlier responses as references.
func (p *parser) resolve(item fields) fields {
	if !isReference(item) {
		return item
	}
	id := p.text("id", item["id"])
	named := p.store.item(id)
	if named == "" {
		p.refuse("item_reference %.80q names no item of this rollout: send the item itself, as clients do with store: false", id)
	}
	return gjson.Parse(named).Map()
}

// storedPath returns the id of the response that a path names, and what follows the id.
func storedPath(r *http.Request) (id, rest string) {
	_, path, _ := strings.Cut(strings.TrimSuffix(r.URL.Path, "/"), "/responses/")
	id, rest, _ = strings.Cut(path, "/")
	return id, rest
}

// namesStoredResponse reports whether a request is one for [Store.Serve].
func namesStoredResponse(r *http.Request) bool {
	id, rest := storedPath(r)
	if r.Method == http.MethodDelete {
		return id != "" && rest == ""
	}
	return r.Method == http.MethodGet && id != "" && (rest == "" || rest == "input_items")
}

// Serve answers a request of the kind [Stored], unless it returns an error: no response has ever had the id, or a
// picture is lost. After a response is deleted, later inputs can still name it and the items of its output.
func (s *Store) Serve(w http.ResponseWriter, r *http.Request, pictures *Pictures) error {
	id, rest := storedPath(r)
	s.mu.Lock()
	stored, known := s.responses[id]
	if known && r.Method == http.MethodDelete {
		s.responses[id] = nil
	}
	s.mu.Unlock()

	switch {
	case !known:
		err := Errorf(NotFound, "the trained policy has given no response with the id %.80q in this rollout: keep the response in the program", id)
		err.Name = "/responses/ID"
		return err
	case stored == nil:
		Responses.WriteError(w, Errorf(NotFound, "the response with the id %.80q is deleted", id))
	case r.Method == http.MethodDelete:
		writeJSON(w, http.StatusOK, object{"id", id, "object", "response", "deleted", true})
	case rest == "input_items":
		return stored.writeInput(w, r.URL.Query(), pictures)
	default:
		stored.write(w, r)
	}
	return nil
}

// write sends the response again, whole or as a stream.
func (stored *storedResponse) write(w http.ResponseWriter, r *http.Request) {
	req := stored.req
	req.Stream = r.URL.Query().Get("stream") == "true"
	a := &Answer{req: &req, format: responsesFormat{}, w: w, id: stored.id, created: stored.created, reply: stored.reply}
	_ = a.write() // a client that left needs no answer
}
