// Package openenvtest has an OpenEnv server for tests.
package openenvtest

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
)

// Server answers with the frames that OpenEnv 0.10 sends. Its environment keeps a list of
// words, and ends with the word "end".
type Server struct {
	*httptest.Server
	// Capacity is the number of sessions; 0 is no limit.
	Capacity int
	// Tools makes it an environment of tools.
	Tools bool
	// Action is the schema of an action, if Tools is false.
	Action string
	// First has the fields of the first observation, if it is set.
	First string
	// Reward is the JSON of the reward of each step.
	Reward string
	// Killed is the number of the step at which the server is killed; 0 is never.
	Killed int64
	steps  atomic.Int64
	// Warnings has those of the jobs that played on it.
	Warnings string
	// Pinged gets the result of a ping that follows each reset, if it is set.
	Pinged chan error
	// Splits lists the parts of its own tasks; nil if it has none.
	Splits []string

	mu   sync.Mutex
	open int
	// Resets has the arguments of each reset.
	Resets []map[string]any
}

func (s *Server) Start(t *testing.T) string {
	mux := http.NewServeMux()
	mux.HandleFunc("/ws", s.session)
	mux.HandleFunc("/schema", func(w http.ResponseWriter, _ *http.Request) {
		action := s.Action
		if action == "" {
			action = `{"properties":{"metadata":{"type":"object"},"word":{"type":"string"}},"required":["word"],"type":"object"}`
		}
		fmt.Fprintf(w, `{"action":%s}`, action)
	})
	mux.HandleFunc("/list_environments", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `["words"]`) })
	mux.HandleFunc("/words/splits", func(w http.ResponseWriter, _ *http.Request) {
		if s.Splits == nil {
			http.Error(w, `{"detail":"list_splits is not supported for this environment"}`, http.StatusNotImplemented)
			return
		}
		var all []map[string]string
		for _, name := range s.Splits {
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

func (s *Server) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Capacity > 0 && s.open >= s.Capacity {
		return false
	}
	s.open++
	return true
}

func (s *Server) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
}

func (s *Server) session(w http.ResponseWriter, r *http.Request) {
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
			s.Resets = append(s.Resets, m.Data)
			s.mu.Unlock()
			words = []string{}
			send(s.observation(cmp.Or(s.First, `"text":"say words"`), "null", false))
			if s.Pinged != nil {
				s.Pinged <- conn.Ping(conn.CloseRead(r.Context()))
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

func (s *Server) observation(fields, reward string, done bool) string {
	return fmt.Sprintf(`{"type":"observation","data":{"observation":{"metadata":{"session":"%p"},%s},"reward":%s,"done":%t,"metadata":{"m":1}}}`, new(int), fields, reward, done)
}

func (s *Server) step(words *[]string, data map[string]any) string {
	word, _ := data["word"].(string)
	if s.Tools {
		if data["type"] == "list_tools" {
			return s.observation(`"tools":[{"name":"say","description":"Says a word.","input_schema":{"type":"object","properties":{"word":{"type":"string"}},"required":["word"]}}]`, "null", false)
		}
		arguments, _ := data["arguments"].(map[string]any)
		word, _ = arguments["word"].(string)
	}
	switch {
	case word == "kill" || s.steps.Add(1) == s.Killed:
		return ""
	case word == "" && !s.Tools:
		return `{"type":"error","data":{"message":"Invalid message","code":"VALIDATION_ERROR","errors":[{"type":"missing","loc":["word"],"msg":"Field required","input":{}}]}}`
	case strings.HasPrefix(word, "fields "):
		return s.observation(strings.TrimPrefix(word, "fields "), "null", false)
	case word == "raise" && s.Tools:
		return s.observation(`"tool_name":"say","result":null,"error":{"error_type":"execution_error","message":"no such word"}`, "null", false)
	case word == "raise":
		return `{"type":"error","data":{"message":"no such word","code":"EXECUTION_ERROR"}}`
	}
	*words = append(*words, word)
	text, _ := json.Marshal(strings.Join(*words, " "))
	reward := s.Reward
	if reward == "" {
		reward = "0.5"
	}
	if s.Tools {
		return s.observation(fmt.Sprintf(`"tool_name":"say","result":{"content":[{"type":"text","text":%s}],"structured_content":null,"data":null,"is_error":false},"error":null`, text), reward, word == "end")
	}
	return s.observation(`"text":`+string(text), reward, word == "end")
}
