package openenv

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/coder/websocket"

	"focus/env/remote"
)

// maxFrame is the most bytes of one answer.
const maxFrame = 64 << 20

// socket is one session of a server.
type socket struct {
	url    string
	conn   *websocket.Conn
	frames chan []byte
	// broken is the error that ended the connection. It is set before frames is closed.
	broken error
	stop   context.CancelFunc
	reader sync.WaitGroup
}

// dial opens a session. The server may have no room for it: then the first answer says so.
func dial(ctx context.Context, client *http.Client, url string) (*socket, error) {
	conn, answer, err := websocket.Dial(ctx, strings.TrimRight(url, "/")+"/ws", &websocket.DialOptions{HTTPClient: client})
	if err != nil {
		why := remote.Unreachable
		if answer != nil {
			why, err = remote.CauseOf(answer.StatusCode), &remote.StatusError{Path: "/ws", Status: answer.StatusCode, Body: err.Error()}
		}
		return nil, &remote.Error{Why: why, Server: url, Err: err}
	}
	conn.SetReadLimit(maxFrame)
	life, stop := context.WithCancel(context.Background())
	s := &socket{url: url, conn: conn, frames: make(chan []byte, 1), stop: stop}
	s.reader.Go(func() { s.read(life) })
	return s, nil
}

// read passes on what the server sends. It also answers its pings, without which the server
// closes a connection while the rollout waits for the policy.
func (s *socket) read(ctx context.Context) {
	defer close(s.frames)
	for {
		_, frame, err := s.conn.Read(ctx)
		if err != nil {
			s.broken = err
			return
		}
		select {
		case s.frames <- frame:
		case <-ctx.Done():
			return
		}
	}
}

// close ends the session and waits for the reader.
func (s *socket) close() error {
	// The server ends the session when the connection closes, so errors do not matter.
	_ = s.conn.Close(websocket.StatusNormalClosure, "")
	s.stop()
	s.reader.Wait()
	return nil
}

// answer is a frame of the server.
type answer struct {
	Type string `json:"type"`
	Data struct {
		// Of an observation.
		Observation observation     `json:"observation"`
		Reward      json.RawMessage `json:"reward"`
		Done        bool            `json:"done"`
		Metadata    json.RawMessage `json:"metadata"`
		// Of an error.
		Message string `json:"message"`
		Code    string `json:"code"`
		Errors  []struct {
			Loc []any  `json:"loc"`
			Msg string `json:"msg"`
		} `json:"errors"`
	} `json:"data"`
}

// metadata returns what the environment says of a step, and the model does not read. It lies within the
// observation, or beside it.
func (a *answer) metadata() json.RawMessage {
	if within, ok := a.Data.Observation.fields["metadata"]; ok {
		return within
	}
	return a.Data.Metadata
}

// rejection is an error after which the session goes on.
type rejection struct {
	text string
	// raised says that the environment raised an exception. Otherwise the action was not valid.
	raised bool
}

func (r *rejection) Error() string { return r.text }

// ask sends a message and returns its answer. The error is a [rejection], [remote.ErrFull], a
// [remote.Error], or that of ctx. After an error of ctx the session cannot be used any more.
func (s *socket) ask(ctx context.Context, kind string, data any) (*answer, error) {
	message, err := json.Marshal(map[string]any{"type": kind, "data": data})
	if err != nil {
		return nil, fmt.Errorf("write %s as JSON: %w", kind, err)
	}
	// An error here is ignored: if the server has closed the connection, its last frame says
	// why.
	_ = s.conn.Write(ctx, websocket.MessageText, message)
	select {
	case frame, open := <-s.frames:
		if !open {
			return nil, s.lost(fmt.Errorf("the connection ended: %w", s.broken))
		}
		return s.decode(frame)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *socket) decode(frame []byte) (*answer, error) {
	var a answer
	if err := json.Unmarshal(frame, &a); err != nil {
		return nil, &remote.Error{Why: remote.Broken, Server: s.url, Err: fmt.Errorf("read its answer: %w", err)}
	}
	if a.Type != "error" {
		return &a, nil
	}
	switch a.Data.Code {
	case "CAPACITY_REACHED":
		return nil, remote.ErrFull
	case "VALIDATION_ERROR", "EXECUTION_ERROR":
		return nil, &rejection{a.reason(), a.Data.Code == "EXECUTION_ERROR"}
	}
	return nil, s.lost(errors.New(a.reason()))
}

func (s *socket) lost(err error) error {
	return &remote.Error{Why: remote.Lost, Server: s.url, Err: err}
}

// reason says what is wrong with the fields of a message, or else what the server says.
func (a *answer) reason() string {
	var parts []string
	for _, e := range a.Data.Errors {
		at := make([]string, len(e.Loc))
		for i, l := range e.Loc {
			at[i] = fmt.Sprint(l)
		}
		parts = append(parts, strings.Join(at, ".")+": "+e.Msg)
	}
	if len(parts) > 0 {
		return strings.Join(parts, "; ")
	}
	return a.Data.Message
}
