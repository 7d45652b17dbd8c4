package nemogym

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"focus/env/remote"
	"focus/internal/turn/content"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// closeTime is the time limit for the end of a session.
const closeTime = 5 * time.Second

// call runs a tool of a server that verifies at the end.
func (s *session) call(ctx context.Context, name string, arguments json.RawMessage) (remote.Result, error) {
	body, err := remote.Do(ctx, s.http, http.MethodPost, s.url, "/"+url.PathEscape(name), arguments)
	e, ok := errors.AsType[*remote.StatusError](err)
	if !ok || e.Status > http.StatusInternalServerError || e.Status == http.StatusTooManyRequests {
		return remote.Result{Result: string(body)}, err
	}
	if e.Status == http.StatusUnauthorized {
		return remote.Result{}, remote.Disputed(err, e.Body)
	}
	if err := s.cfg.ToolFailure(s.url, e.Body, arguments); err != nil {
		return remote.Result{}, err
	}
	return remote.Result{Result: remote.Shown(ctx, e.Body)}, nil
}

// verify returns the reward of the whole rollout.
func (s *session) verify(ctx context.Context, completion []rollout.Message) (*float64, error) {
	var v struct {
		Reward json.RawMessage
		Masked bool `json:"mask_sample"`
	}
	if err := s.post(ctx, "/verify", s.withResponse(items(completion), content.SampledIn(ctx)), &v); err != nil || v.Masked {
		return nil, err
	}
	return remote.Reward(v.Reward), nil
}

// stepCall makes a step of one call.
func (s *session) stepCall(ctx context.Context, name string, arguments json.RawMessage) (remote.Result, error) {
	return s.step(ctx, callItem(name, arguments, 0))
}

// stepReply makes a step of a reply without a call.
func (s *session) stepReply(ctx context.Context, text string) (remote.Result, error) {
	return s.step(ctx, replyItem(text, 0))
}

// stepInfo is the info of a step, with its whole text.
type stepInfo struct {
	ToolOutputs []struct{ Output string } `json:"tool_outputs"`
	text        json.RawMessage
}

func (i *stepInfo) UnmarshalJSON(text []byte) error {
	type fields stepInfo
	i.text = slices.Clone(text)
	return json.Unmarshal(text, (*fields)(i))
}

func (s *session) step(ctx context.Context, action item) (remote.Result, error) {
	var next struct {
		Observation           string
		Reward                json.RawMessage
		Terminated, Truncated bool
		Info                  stepInfo
	}
	reply := content.SampledIn(ctx)
	err := s.post(ctx, "/step", s.withResponse(append(withReasoning(nil, reply.Reasoning), action), reply), &next)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return remote.TooLate(), nil // nobody knows whether the server has made the step
	}
	if e, ok := errors.AsType[*remote.Error](err); ok && e.Why == remote.Refused {
		// The server took the same row at the reset, so it has forgotten the session.
		return remote.Result{}, &remote.Error{Why: remote.Lost, Server: s.url, Err: e.Err}
	}
	if err != nil {
		return remote.Result{}, err
	}
	var said []string
	for _, o := range next.Info.ToolOutputs {
		said = append(said, o.Output)
	}
	if next.Observation != "" {
		said = append(said, next.Observation)
	}
	return remote.Result{
		Result: strings.Join(said, "\n\n"), Reward: remote.Reward(next.Reward), Done: next.Terminated || next.Truncated,
		MistakeTurn: scoring.MistakeIn(next.Info.text),
	}.WithMetrics(scoring.MetricsBeside(next.Info.text)), nil
}
