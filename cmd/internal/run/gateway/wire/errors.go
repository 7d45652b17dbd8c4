package wire

import (
	"errors"
	"fmt"
	"net/http"
)

// Cause says why a request gets no reply.
type Cause int

const (
	// Internal means that focus or the model's server broke.
	Internal Cause = iota
	BadRequest
	WrongKey
	// Over means that the session takes no more requests.
	Over
	NotFound
	TooLarge
	Encoding
	// ContextFull means that the prompt does not fit the window. See [TooLong].
	ContextFull
)

// Error is an error that a program is told.
type Error struct {
	Cause   Cause
	Message string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an error with a cause.
func Errorf(c Cause, format string, args ...any) *Error {
	return &Error{c, fmt.Sprintf(format, args...)}
}

// TooLong says that a prompt does not fit. Programs search the message: Claude Code compacts at
// its first half, and LiteLLM knows its second half.
func TooLong(tokens, window int) *Error {
	return Errorf(ContextFull, "prompt is too long: %d tokens > %d maximum. This model's maximum context length is %[2]d tokens.", tokens, window)
}

// causes has the status, the type and OpenAI's code of each cause.
var causes = map[Cause]struct {
	status     int
	kind, code string
}{
	Internal:    {http.StatusInternalServerError, "api_error", "server_error"},
	BadRequest:  {http.StatusBadRequest, "invalid_request_error", "invalid_prompt"},
	WrongKey:    {http.StatusUnauthorized, "authentication_error", "invalid_api_key"},
	Over:        {http.StatusForbidden, "permission_error", "session_over"},
	NotFound:    {http.StatusNotFound, "not_found_error", "not_found"},
	TooLarge:    {http.StatusRequestEntityTooLarge, "request_too_large", "request_too_large"},
	Encoding:    {http.StatusUnsupportedMediaType, "invalid_request_error", "unsupported_encoding"},
	ContextFull: {http.StatusBadRequest, "invalid_request_error", "context_length_exceeded"},
}

// describe returns the status of an error, and the value of the key "error".
func (api API) describe(err error) (int, object) {
	cause := Internal
	if known, ok := errors.AsType[*Error](err); ok {
		cause = known.Cause
	}
	c := causes[cause]
	if api == Messages {
		return c.status, object{"type", c.kind, "message", err.Error()}
	}
	if api == Responses && cause == Over {
		c.status = http.StatusBadRequest // Codex asks six more times after any other status
	}
	return c.status, object{"message", err.Error(), "type", c.kind, "param", nil, "code", c.code}
}

// WriteError answers with an error. One that is not an [Error] has the cause [Internal].
func (api API) WriteError(w http.ResponseWriter, err error) {
	status, detail := api.describe(err)
	body := object{"error", detail}
	if api == Messages {
		body = object{"type", "error", "error", detail}
	}
	if status < http.StatusInternalServerError {
		w.Header().Set("X-Should-Retry", "false")
	}
	writeJSON(w, status, body)
}
