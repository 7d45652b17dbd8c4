package vllm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"focus/internal/base/service"
	"focus/policy"
)

// badReply is the error for a reply that failed a check.
func (p *Policy) badReply(err error) error {
	return &policy.Error{Kind: policy.KindBadReply, Server: p.name, Status: http.StatusOK, Err: err}
}

// broken is the error for a request without a reply.
func (p *Policy) broken(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return &policy.Error{Kind: policy.KindTimeout, Server: p.name, Detail: fmt.Sprintf("no reply within generate_timeout (%s)", p.cfg.GenerateTimeout)}
	}
	return &policy.Error{Kind: policy.KindUnreachable, Server: p.name, Err: err}
}

// complaint is the error message of a server.
type complaint struct {
	message, param string
}

// parseComplaint reads the error body of a server. Its forms are
// {"error":{"message","type","param","code"}}, {"error":"…"}, {"detail":"…"} and
// {"detail":[{"msg",…}]}.
func parseComplaint(body []byte) complaint {
	var outer struct {
		Error  json.RawMessage `json:"error"`
		Detail json.RawMessage `json:"detail"`
	}
	if json.Unmarshal(body, &outer) != nil {
		return complaint{message: oneLine(string(body))}
	}
	var c complaint
	var inner struct {
		Message string `json:"message"`
		Param   any    `json:"param"`
	}
	switch {
	case json.Unmarshal(outer.Error, &inner) == nil:
		c.message = inner.Message
		c.param, _ = inner.Param.(string)
	case json.Unmarshal(outer.Error, &c.message) == nil:
	case json.Unmarshal(outer.Detail, &c.message) == nil:
	default:
		c.message = string(outer.Detail)
	}
	c.message = oneLine(c.message)
	return c
}

// oneLine returns the start of a server's text as one line.
func oneLine(s string) string {
	s = strings.Join(strings.Fields(strings.ToValidUTF8(s, "?")), " ")
	const most = 300
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "…"
	}
	return s
}

// windowText matches the messages of old and new servers for a full window.
var windowText = regexp.MustCompile(`(?i)context length|maximum model length|max_model_len|longer than the maximum`)

// refusal is the error for a reply with another status than 200.
func (p *Policy) refusal(status int, body []byte, o *request) error {
	c := parseComplaint(service.Hiding(p.key)(body))
	e := &policy.Error{Server: p.name, Status: status, Detail: c.message}
	switch {
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		e.Kind = policy.KindOverloaded
	case status >= 500:
		e.Kind = policy.KindServer
	default:
		e.Kind = policy.KindRefused
	}
	switch status {
	case http.StatusBadRequest:
		if c.windowFull() {
			e.Err = policy.ErrContextFull
			e.Detail = fmt.Sprintf("%d prompt ids and max_tokens %d: %s", o.prompt.Len(), o.max, c.message)
		}
	case http.StatusUnauthorized, http.StatusForbidden:
		e.Detail += "; set api_key_env to the environment variable that has the server's key"
	case http.StatusNotFound:
		e.Detail += "; is it a vLLM server, and is the model served under this name?"
	}
	return e
}

// windowFull reports whether the server says that the window is full. It looks
// at the parameter, and at the text if there is no parameter.
func (c complaint) windowFull() bool {
	switch c.param {
	case "input_tokens":
		return true
	case "max_tokens":
		// The client never sends 0, so this is the room that the server found.
		return strings.Contains(c.message, "got 0") || strings.Contains(c.message, "at least 1")
	case "":
		return windowText.MatchString(c.message)
	}
	return false
}

// retryAfter returns how long the server asks the client to wait; 0 when it does
// not.
func retryAfter(h http.Header) time.Duration {
	n, err := strconv.Atoi(h.Get("Retry-After"))
	if err != nil || n < 0 || n > 86400 {
		return 0
	}
	return time.Duration(n) * time.Second
}
