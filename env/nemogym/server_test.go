package nemogym_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// ended is the counter of a session that was closed.
const ended = -1

// server answers like the resources servers of NeMo-Gym 0.7. Each session has a counter.
type server struct {
	*httptest.Server
	// steps makes it a server with /reset and /step.
	steps bool
	// masked is what /verify says about its reward.
	masked bool

	mu       sync.Mutex
	counters []int
	// verified is the body of the last /verify.
	verified map[string]any
	closed   int
}

func newServer(t *testing.T, s *server) *server {
	mux := http.NewServeMux()
	mux.HandleFunc("/openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		if s.steps {
			fmt.Fprint(w, `{"paths":{"/reset":{},"/step":{}}}`)
			return
		}
		fmt.Fprint(w, `{"paths":{"/seed_session":{},"/verify":{},"/add":{}}}`)
	})
	if s.steps {
		mux.HandleFunc("/reset", s.answer(s.reset))
		mux.HandleFunc("/step", s.answer(s.step))
		mux.HandleFunc("/close", s.answer(func(n *int, _ map[string]any) (int, any) {
			s.closed, *n = s.closed+1, ended
			return 200, map[string]any{}
		}))
	} else {
		mux.HandleFunc("/seed_session", s.answer(func(n *int, row map[string]any) (int, any) {
			start, ok := row["start"].(float64)
			if !ok {
				return 422, map[string]any{"detail": "start: Field required"}
			}
			*n = int(start)
			return 200, map[string]any{}
		}))
		mux.HandleFunc("/add", s.answer(func(n *int, arguments map[string]any) (int, any) {
			by := int(arguments["by"].(float64))
			if by == 0 {
				return 422, map[string]any{"detail": "by is 0"}
			}
			*n += by
			return 200, map[string]int{"count": *n}
		}))
		mux.HandleFunc("/verify", s.answer(func(n *int, body map[string]any) (int, any) {
			s.verified = body
			reward := 0.0
			if float64(*n) == body["want"] {
				reward = 1
			}
			return 200, map[string]any{"reward": reward, "mask_sample": s.masked}
		}))
	}
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

// answer finds the counter of the request's cookie, and makes one for a request without.
func (s *server) answer(f func(*int, map[string]any) (int, any)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body map[string]any
		if json.NewDecoder(r.Body).Decode(&body) != nil {
			http.Error(w, "not JSON", http.StatusBadRequest)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		id := len(s.counters)
		if c, err := r.Cookie("session"); err == nil {
			id, _ = strconv.Atoi(c.Value)
		} else {
			s.counters = append(s.counters, 0)
		}
		status, out := f(&s.counters[id], body)
		http.SetCookie(w, &http.Cookie{Name: "session", Value: strconv.Itoa(id), Path: "/"})
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(out)
	}
}

func (s *server) reset(n *int, _ map[string]any) (int, any) {
	*n = 0
	return 200, map[string]any{"observation": "Count to 2.", "info": map[string]any{"supports_explicit_close": true}}
}

// step counts replies and calls. The second one ends the episode.
func (s *server) step(n *int, body map[string]any) (int, any) {
	*n++
	out := map[string]any{"observation": nil, "reward": 0.25, "terminated": *n == 2, "truncated": false, "info": map[string]any{}}
	action := body["response"].(map[string]any)["output"].([]any)[0].(map[string]any)
	if action["type"] == "function_call" {
		result := map[string]any{"call_id": action["call_id"], "output": fmt.Sprintf(`{"count": %d}`, *n)}
		out["info"] = map[string]any{"tool_outputs": []any{result}, "mistake_turn": "this", "count": *n}
	} else {
		out["observation"] = fmt.Sprint(*n)
	}
	return 200, out
}
