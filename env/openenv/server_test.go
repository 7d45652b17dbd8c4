package openenv_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// server answers with the frames that OpenEnv 0.10 sends. Its environment keeps a list of
// words, and ends with the word "end".
type server struct {
	*httptest.Server
	// capacity is the number of sessions; 0 is no limit.
	capacity int
	// tools makes it an environment of tools.
	tools bool
	// action is the schema of an action, if tools is false.
	action string
	// first has the fields of the first observation, if it is set.
	first string
	// reward is the JSON of the reward of each step.
	reward string
	// killed is the number of the step at which the server is killed; 0 is never.
	killed int64
	steps  atomic.Int64
	// warnings has those of the jobs that played on it.
	warnings string
	// pinged gets the result of a ping that follows each reset, if it is set.
	pinged chan error
	// splits lists the parts of its own tasks; nil if it has none.
	splits []string

	mu   sync.Mutex
	open int
	// resets has the arguments of each reset.
	resets []map[string]any
}

func (s *server) start(t *testing.T) string {
	mux := http.NewServeMux()
	mux.HandleFunc("/ws", s.session)
	mux.HandleFunc("/schema", func(w http.ResponseWriter, _ *http.Request) {
		action := s.action
		if action == "" {
			action = `{"properties":{"metadata":{"type":"object"},"word":{"type":"string"}},"required":["word"],"type":"object"}`
		}
		fmt.Fprintf(w, `{"action":%s}`, action)
	})
	mux.HandleFunc("/list_environments", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `["words"]`) })
	mux.HandleFunc("/words/splits", func(w http.ResponseWriter, _ *http.Request) {
		if s.splits == nil {
			http.Error(w, `{"detail":"list_splits is not supported for this environment"}`, http.StatusNotImplemented)
			return
		}
		var all []map[string]string
		for _, name := range s.splits {
			all = append(all, map[string]string{"name": name, "type": "train"})
		}
		_ = json.NewEncoder(w).Encode(all)
	})
	mux.HandleFunc("/words/num_tasks", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"num_tasks":5}`) })
	mux.HandleFunc("/words/task_range", func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Start, Stop int }
		_ = json.NewDecoder(r.Body).Decode(&asked)
		tasks := []map[string]any{}
		for i := asked.Start; i < asked.Stop; i++ {
			tasks = append(tasks, map[string]any{"id": i})
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"tasks": tasks})
	})
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

func (s *server) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.capacity > 0 && s.open >= s.capacity {
		return false
	}
	s.open++
	return true
}

func (s *server) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
}

func (s *server) session(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer conn.CloseNow()
	conn.SetReadLimit(-1)
	send := func(text string) { _ = conn.Write(r.Context(), websocket.MessageText, []byte(text)) }
	if !s.enter() {
		// The real server does not wait for a message either.
		send(`{"type":"error","data":{"message":"Server at capacity: 2/2 sessions active","code":"CAPACITY_REACHED","active_sessions":2,"max_sessions":2}}`)
		_ = conn.Close(websocket.StatusNormalClosure, "")
		return
	}
	defer s.leave()
	words := []string{}
	for {
		_, frame, err := conn.Read(r.Context())
		if err != nil {
			return
		}
		var m struct {
			Type string
			Data map[string]any
		}
		_ = json.Unmarshal(frame, &m)
		if m.Type == "reset" {
			s.mu.Lock()
			s.resets = append(s.resets, m.Data)
			s.mu.Unlock()
			words = []string{}
			send(s.observation(cmp.Or(s.first, `"text":"say words"`), "null", false))
			if s.pinged != nil {
				s.pinged <- conn.Ping(conn.CloseRead(r.Context()))
				return
			}
			continue
		}
		if m.Data["word"] == "hang" {
			continue
		}
		answer := s.step(&words, m.Data)
		if answer == "" {
			return // the server is killed
		}
		send(answer)
	}
}

func (s *server) observation(fields, reward string, done bool) string {
	return fmt.Sprintf(`{"type":"observation","data":{"observation":{"metadata":{"session":"%p"},%s},"reward":%s,"done":%t,"metadata":{"m":1}}}`, new(int), fields, reward, done)
}

func (s *server) step(words *[]string, data map[string]any) string {
	word, _ := data["word"].(string)
	if s.tools {
		if data["type"] == "list_tools" {
			return s.observation(`"tools":[{"name":"say","description":"Says a word.","input_schema":{"type":"object","properties":{"word":{"type":"string"}},"required":["word"]}}]`, "null", false)
		}
		arguments, _ := data["arguments"].(map[string]any)
		word, _ = arguments["word"].(string)
	}
	switch {
	case word == "kill" || s.steps.Add(1) == s.killed:
		return ""
	case word == "" && !s.tools:
		return `{"type":"error","data":{"message":"Invalid message","code":"VALIDATION_ERROR","errors":[{"type":"missing","loc":["word"],"msg":"Field required","input":{}}]}}`
	case strings.HasPrefix(word, "fields "):
		return s.observation(strings.TrimPrefix(word, "fields "), "null", false)
	case word == "raise" && s.tools:
		return s.observation(`"tool_name":"say","result":null,"error":{"error_type":"execution_error","message":"no such word"}`, "null", false)
	case word == "raise":
		return `{"type":"error","data":{"message":"no such word","code":"EXECUTION_ERROR"}}`
	}
	*words = append(*words, word)
	text, _ := json.Marshal(strings.Join(*words, " "))
	reward := s.reward
	if reward == "" {
		reward = "0.5"
	}
	if s.tools {
		return s.observation(fmt.Sprintf(`"tool_name":"say","result":{"content":[{"type":"text","text":%s}],"structured_content":null,"data":null,"is_error":false},"error":null`, text), reward, word == "end")
	}
	return s.observation(`"text":`+string(text), reward, word == "end")
}
