package nemogym

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"

	"focus/env"
	"focus/env/remote"
	"focus/internal/turn/content"
	"focus/rollout"
)

// Name is the kind of the environment in a job file.
const Name = "nemogym"

// apiPath is the list of requests that a server answers.
const apiPath = "/openapi.json"

type protocol struct {
	cfg  Config
	http *http.Client
	// steps says that the server has /reset and /step instead of /seed_session and /verify.
	steps bool
}

// New returns an environment. It connects to nothing until it is probed.
func New(c Config) (*remote.Env, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	client, err := remote.NewClient(c.URL, c.Config)
	if err != nil {
		return nil, err
	}
	p := &protocol{cfg: c, http: client}
	return remote.New(remote.Protocol{Name: Name, Key: "url", Probe: p.probe, Open: p.open, End: p.end, HTTP: p.http}, c.Config), nil
}

// probe finds out which requests the server answers.
func (p *protocol) probe(ctx context.Context) (env.Abilities, error) {
	var api struct{ Paths map[string]json.RawMessage }
	if err := remote.GetJSON(ctx, p.http, p.cfg.URL, apiPath, &api); err != nil {
		return env.Abilities{}, err
	}
	// A server that verifies can have a tool named step.
	steps := api.Paths["/step"] != nil && api.Paths["/reset"] != nil
	_, verifies := api.Paths["/verify"]
	if !steps && !verifies {
		return env.Abilities{}, &remote.Error{Why: remote.Refused, Server: p.cfg.URL, Err: errors.New("it is no resources server: it has neither /verify nor /reset and /step")}
	}
	p.steps = steps
	return env.Abilities{RowTools: true, Moves: steps, CheckTask: checkTask}, nil
}

// checkTask refuses a task that does not come from a file of NeMo-Gym.
func checkTask(_ context.Context, task rollout.Task) error {
	_, err := rowOf(task)
	return err
}

// rowOf returns the row of a task, which is a part of each request.
func rowOf(task rollout.Task) (map[string]json.RawMessage, error) {
	var row map[string]json.RawMessage
	if err := json.Unmarshal(task.OriginalRow(), &row); err != nil || row["responses_create_params"] == nil {
		return nil, errors.New("its row lacks \"responses_create_params\": take the tasks from a JSONL file of the NeMo-Gym dataset")
	}
	return row, nil
}

// session is the server's session of one rollout.
type session struct {
	http *http.Client
	url  string
	cfg  remote.Config
	row  map[string]json.RawMessage
	// closes says that the server wants to know when the session is over.
	closes bool
}

func (p *protocol) open(ctx context.Context, task rollout.Task) (*remote.Session, error) {
	row, err := rowOf(task)
	if err != nil {
		return nil, fmt.Errorf("task %s: %w", task.ID, err)
	}
	cookies, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	s := &session{url: p.cfg.URL, cfg: p.cfg.Config, row: row, http: &http.Client{Transport: p.http.Transport, Jar: cookies}}
	out := &remote.Session{Messages: task.Messages, Tools: task.Tools, Close: s.close, Ping: func(ctx context.Context) error {
		return remote.Ping(ctx, p.http, p.cfg.URL, apiPath)
	}}
	if !p.steps {
		out.Call, out.Score = s.call, s.verify
		return out, s.post(ctx, "/seed_session", row, &struct{}{})
	}
	var first struct {
		Observation string
		Info        struct {
			Closes bool `json:"supports_explicit_close"`
		}
	}
	if err := s.post(ctx, "/reset", row, &first); err != nil {
		return nil, err
	}
	if s.closes = first.Info.Closes; s.closes {
		out.Lease = s.lease()
	}
	out.Messages = remote.Opening(p.cfg.Limits, task.Messages, first.Observation)
	out.Call, out.Reply = s.stepCall, s.stepReply
	return out, nil
}

func (s *session) post(ctx context.Context, path string, sent, v any) error {
	err := remote.PostJSON(ctx, s.http, s.url, path, sent, v)
	if e, ok := errors.AsType[*remote.StatusError](err); ok && e.Status == http.StatusInternalServerError {
		said, _ := json.Marshal(sent) // it was written once already
		shown := s.cfg
		shown.Exceptions = "show" // err is a failure anyway, and says more
		return cmp.Or(shown.ToolFailure(s.url, e.Body, said), err)
	}
	return err
}

func (s *session) close() error {
	if !s.closes {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	// The rollout is over, so an error does not matter: the server ends old sessions itself.
	_ = s.post(ctx, "/close", struct{}{}, &struct{}{})
	return nil
}

// withResponse returns the row with what the model did.
func (s *session) withResponse(output []item, r content.Sampled) map[string]any {
	body := make(map[string]any, len(s.row)+1)
	for key, value := range s.row {
		body[key] = value
	}
	body["response"] = responseOf(output, r)
	return body
}
