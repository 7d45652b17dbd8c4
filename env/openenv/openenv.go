package openenv

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"focus/env"
	"focus/env/internal/toolpicture"
	"focus/env/remote"
	"focus/internal/turn/opening"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// Name is the kind of the environment in a job file.
const Name = "openenv"

type protocol struct {
	cfg  Config
	http *http.Client
	// The probe finds out what the model can do: call tools, or reply. If tools is empty, the
	// reply is the action's field of this name.
	tools []rollout.ToolSchema
	field string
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
	return remote.New(remote.Protocol{Name: Name, Key: "url", Probe: p.probe, Open: p.open, HTTP: p.http}, c.Config), nil
}

// open begins a session.
func (p *protocol) open(ctx context.Context, task rollout.Task) (*remote.Session, error) {
	data, err := p.resetData(task)
	if err != nil {
		return nil, err
	}
	s, err := dial(ctx, p.http, p.cfg.URL)
	if err != nil {
		return nil, err
	}
	first, err := s.ask(ctx, "reset", data)
	if err != nil {
		if no, ok := errors.AsType[*rejection](err); ok {
			err = &remote.Error{Why: remote.Broken, Server: p.cfg.URL, Err: fmt.Errorf("reset task %s: %w", task.ID, no)}
			err = cmp.Or(p.cfg.ToolFailure(p.cfg.URL, no.text, nil), err)
		}
		return nil, errors.Join(err, s.close())
	}
	parts := opening.Parts{Prompt: task.Messages, Observation: p.cfg.Limits.CutMessage(p.contentOf(first))}
	if p.cfg.System != "" {
		parts.System = []rollout.Message{rollout.System(p.cfg.System)}
	}
	messages := opening.Of(parts)
	if len(task.Messages) == 0 && opening.OnlySystem(messages) {
		err := fmt.Errorf("task %s has no prompt, and the first observation is empty: take the tasks from a file with prompts", task.ID)
		return nil, errors.Join(&remote.Error{Why: remote.Refused, Server: p.cfg.URL, Err: err}, s.close())
	}
	session := p.session(s)
	session.Messages = messages
	return session, nil
}

// session returns the functions of a session. Which ones it has depends on what the probe
// found.
func (p *protocol) session(s *socket) *remote.Session {
	session := &remote.Session{Tools: p.tools, Close: s.close, Ping: func(ctx context.Context) error {
		return remote.Ping(ctx, p.http, p.cfg.URL, "/health")
	}}
	switch {
	case p.field != "":
		session.Reply = func(ctx context.Context, text string) (remote.Result, error) {
			return p.step(ctx, s, map[string]any{p.field: text})
		}
	case p.tools[0].Name == actTool:
		session.Call = func(ctx context.Context, _ string, arguments json.RawMessage) (remote.Result, error) {
			return p.step(ctx, s, arguments)
		}
	default:
		session.Call = func(ctx context.Context, name string, arguments json.RawMessage) (remote.Result, error) {
			return p.step(ctx, s, map[string]any{"type": "call_tool", "tool_name": name, "arguments": arguments})
		}
	}
	return session
}

// maxSeed is the largest seed that a server gets: numpy takes no larger ones.
const maxSeed = 1<<32 - 1

// resetData returns the arguments of a reset: the seed and keys of the task's row.
func (p *protocol) resetData(task rollout.Task) (map[string]json.RawMessage, error) {
	data := map[string]json.RawMessage{}
	if len(task.Meta) > 0 {
		if err := json.Unmarshal(task.OriginalMeta(), &data); err != nil {
			return nil, fmt.Errorf("read the row of task %s: %w", task.ID, err)
		}
	}
	if p.cfg.Reset != nil && task.Origin != "" { // the server's own tasks come from no file
		maps.DeleteFunc(data, func(key string, _ json.RawMessage) bool { return !slices.Contains(p.cfg.Reset, key) })
	}
	data["seed"] = fmt.Appendf(nil, "%d", task.Seed&maxSeed)
	return data, nil
}

// step applies an action.
func (p *protocol) step(ctx context.Context, s *socket, action any) (remote.Result, error) {
	sent, err := json.Marshal(action)
	if err != nil {
		return remote.Result{}, fmt.Errorf("write an action as JSON: %w", err)
	}
	a, err := s.ask(ctx, "step", json.RawMessage(sent))
	if no, ok := errors.AsType[*rejection](err); ok {
		if no.raised {
			return remote.Result{}, cmp.Or(p.cfg.Exception(p.cfg.URL, no.text, sent), env.Refuse("%s", no.text))
		}
		return remote.Result{}, env.Refuse("%s", no.text)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return remote.TooLate(), nil
	}
	if err != nil {
		return remote.Result{}, err
	}
	r := remote.Result{Reward: remote.Reward(a.Data.Reward), Done: a.Data.Done, MistakeTurn: scoring.MistakeIn(a.metadata())}
	r = r.WithMetrics(scoring.MetricsBeside(a.metadata()))
	if _, tool := a.Data.Observation.fields["tool_name"]; !tool || p.field != "" {
		return r.WithContentOf(p.contentOf(a)), nil
	}
	said, failed := toolResult(a, sent)
	text := toolpicture.TextWithNotes(said)
	if cutOff(a) {
		return remote.Result{}, &remote.Error{Why: remote.Outage, Server: p.cfg.URL, Err: errors.New(text)}
	}
	if !failed {
		return r.WithContentOf(said), nil
	}
	if err := p.cfg.ToolFailure(p.cfg.URL, text, sent); err != nil {
		return remote.Result{}, err
	}
	text = remote.Shown(ctx, text)
	if r.Reward == nil && !r.Done {
		return remote.Result{}, env.WithMistakeTurn(env.Refuse("%s", text), r.MistakeTurn)
	}
	r.Result = text
	return r, nil
}
