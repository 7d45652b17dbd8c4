package dialect

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"time"
	"unicode"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/internal/text/shorten"
	"focus/policy"
)

// BadReply wraps err as the policy's error for a reply that failed a check. It returns nil if err is nil.
func (c *Conn) BadReply(err error) error {
	if err == nil {
		return nil
	}
	return &policy.Error{Kind: policy.KindBadReply, Server: c.Name, Status: http.StatusOK, Err: err}
}

// noReply returns the error for a request without a reply.
func (c *Conn) noReply(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		c.breaks.Add(1)
	}
	return &policy.Error{Kind: policy.KindUnreachable, Server: c.Name, Err: blame.Mark(blame.OfConnection(err), err)}
}

// serverError is the error message of a server.
type serverError struct {
	message, param string
}

// parseServerError reads the error body of a server. Its forms are
// {"error":{"message","type","param","code"}}, {"error":"…"}, {"detail":"…"},
// {"detail":[{"msg",…}]} and {"message":"…"}.
func parseServerError(body []byte) serverError {
	var outer struct {
		Error  json.RawMessage `json:"error"`
		Detail json.RawMessage `json:"detail"`
	}
	if json.Unmarshal(body, &outer) != nil {
		return serverError{message: oneLine(string(body))}
	}
	var c serverError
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
	case outer.Detail != nil:
		c.message = string(outer.Detail)
	case json.Unmarshal(body, &inner) == nil && inner.Message != "":
		c.message = inner.Message
	default:
		c.message = string(body)
	}
	c.message = oneLine(c.message)
	return c
}

// oneLine returns the start of a server's text as one line.
func oneLine(s string) string {
	s = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(s, "?"), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	return shorten.Text(s, 300, 0)
}

// windowText matches the errors with which old and new servers say that a request exceeds the context length.
var windowText = regexp.MustCompile(`(?i)context length|maximum model length|max_model_len|longer than the maximum|maximum allowed length|available context size`)

// refusal returns the error for a reply with another status than 200.
func (c *Conn) refusal(resp *http.Response, body []byte) error {
	for _, hide := range c.secrets {
		body = hide(body)
	}
	parsed := parseServerError(body)
	status := resp.StatusCode
	mark := statusError{wait: service.RetryAfter(resp.Header)}
	e := &policy.Error{Kind: policy.KindRefused, Server: c.Name, Status: status, Detail: parsed.message, Err: blame.Mark(blame.OfStatus(status), mark)}
	switch {
	case status == http.StatusTooManyRequests, status == http.StatusServiceUnavailable:
		e.Kind = policy.KindOverloaded
	case status >= 500 && invalidTextMessage.MatchString(parsed.message):
		e.Detail += "; this build of llama-server loses replies that are not valid UTF-8, build 11434 does not"
		e.Err = nil
	case status >= 500, status == http.StatusRequestTimeout:
		e.Kind = policy.KindServer
	case status == http.StatusBadRequest && parsed.windowFull():
		e.Err = policy.ErrContextFull
	case status == http.StatusUnauthorized, status == http.StatusForbidden && !strings.Contains(parsed.message, "--"):
		// A 403 whose text names a flag means that the route is switched off, and not that the API key is wrong.
		e.Detail = "key rejected: " + e.Detail + "; set api_key_env to the environment variable that has the server's key"
	}
	return e
}

// IsPaused reports whether a server has turned a request away because it is paused. An overloaded vLLM sends the same
// status, so only the text tells (vLLM 0.36.0, _reject_add_while_paused in v1/engine/core.py).
func IsPaused(err error) bool {
	e, ok := errors.AsType[*policy.Error](err)
	return ok && e.Status == http.StatusServiceUnavailable && strings.Contains(e.Detail, "Generation is paused")
}

// invalidTextMessage matches the error that llama-server returns if the sampled bytes are not valid UTF-8.
var invalidTextMessage = regexp.MustCompile(`Failed to parse input at pos|expected Content-only format`)

// windowFull reports whether a server's error says that the context length is exceeded. It looks at the parameter that
// the error names, or else at its text.
func (c serverError) windowFull() bool {
	switch c.param {
	case "input_tokens":
		return true
	case "max_tokens":
		// focus never sends max_tokens 0, so a 0 here is the room that the server found left in the context length.
		return strings.Contains(c.message, "got 0") || strings.Contains(c.message, "at least 1")
	case "":
		return windowText.MatchString(c.message)
	}
	return false
}

// statusError lies inside a policy.Error, and has the time in Retry-After. The blame for the HTTP status is a mark
// around it. It has no text of its own.
type statusError struct{ wait time.Duration }

func (statusError) Error() string { return "" }

// RetryAfter returns how long the server asked the client to wait after err, or 0.
func RetryAfter(err error) time.Duration {
	e, _ := errors.AsType[statusError](err)
	return e.wait
}
