package wire

import (
	"errors"
	"fmt"
	"net/http"
)

// Cause says why a request gets no reply. The records of branches store the numbers, so their order must stay.
type Cause int

const (
	// Internal means that focus or the model's server broke.
	Internal Cause = iota
	// BadRequest means that the request is malformed, or cannot be served for another reason.
	BadRequest
	// WrongKey means that the API key opens no session.
	WrongKey
	// SessionOver means that the session takes no more requests.
	SessionOver
	// NotFound means that the route is unknown.
	NotFound
	// TooLarge means that the body has too many bytes or messages.
	TooLarge
	// Encoding means that the body is compressed with something other than gzip.
	Encoding
	// ContextFull means that the prompt does not fit the window. See [TooLong].
	ContextFull
	// BadReply means that the chat template refuses what the model itself has written in the history.
	BadReply
	// NotSupported means that a field asks for something that focus does not do. See [Unsupported].
	NotSupported
)

// Error is an error that a program is told.
type Error struct {
	Cause   Cause
	Message string
	// Name is the field or route that has caused the error, as the run's summary and player.ignore_fields call it. It
	// may be empty.
	Name string `json:",omitempty"`
	// Param is the place in the body, such as messages[1].role. It may be empty.
	Param string `json:",omitempty"`
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an error with a cause.
func Errorf(c Cause, format string, args ...any) *Error {
	return &Error{Cause: c, Message: fmt.Sprintf(format, args...)}
}

// Refuse returns the error for a value of a field that focus cannot serve. Its message begins with the name.
func Refuse(name, format string, args ...any) *Error {
	err := Errorf(BadRequest, "%s %s", name, fmt.Sprintf(format, args...))
	err.Name = name
	err.Param = name
	return err
}

// Unsupported refuses a whole field, which player.ignore_fields can list. why may say what to do in its place.
func Unsupported(name, why string) *Error {
	err := Errorf(NotSupported, "%s is not supported: %s. If the program does as well without it, add %[1]q to player.ignore_fields", name, why)
	err.Name = name
	err.Param = name
	return err
}

// TooLong says that a prompt does not fit. Programs search the message, so its words must stay. Claude Code
// 2.1.349 compacts when it finds the first sentence. LiteLLM 1.113.5 looks for the second one, in
// litellm_core_utils/exception_mapping_utils.py.
func TooLong(tokens, window int) *Error {
	return Errorf(ContextFull, "prompt is too long: %d tokens > %d maximum. This model's maximum context length is %[2]d tokens.", tokens, window)
}

// causes has the HTTP status, the error type and OpenAI's error code for each cause.
var causes = map[Cause]struct {
	status     int
	kind, code string
}{
	Internal:     {http.StatusInternalServerError, "api_error", "server_error"},
	BadRequest:   {http.StatusBadRequest, "invalid_request_error", "invalid_value"},
	BadReply:     {http.StatusBadRequest, "invalid_request_error", "invalid_prompt"},
	NotSupported: {http.StatusBadRequest, "invalid_request_error", "unsupported_parameter"},
	WrongKey:     {http.StatusUnauthorized, "authentication_error", "invalid_api_key"},
	// Claude Code and mini-swe-agent stop asking after 403. After most other statuses they try again.
	SessionOver: {http.StatusForbidden, "permission_error", "session_over"},
	NotFound:    {http.StatusNotFound, "not_found_error", "not_found"},
	TooLarge:    {http.StatusRequestEntityTooLarge, "request_too_large", "request_too_large"},
	Encoding:    {http.StatusUnsupportedMediaType, "invalid_request_error", "unsupported_encoding"},
	ContextFull: {http.StatusBadRequest, "invalid_request_error", "context_length_exceeded"},
}

// historyKeys has the field that OpenAI's error names when a prompt is too long.
var historyKeys = map[API]string{Chat: "messages", Responses: "input"}

// describe returns the HTTP status of an error, and the object that the API has under the key "error".
func (api API) describe(err error) (int, object) {
	cause := Internal
	param := ""
	if known, ok := errors.AsType[*Error](err); ok {
		cause = known.Cause
		param = known.Param
	}
	if cause == ContextFull {
		param = historyKeys[api]
	}
	c := causes[cause]
	if api == Messages {
		return c.status, object{"type", c.kind, "message", err.Error()}
	}
	if api == Responses && cause == SessionOver {
		// Codex 0.177.3 stops after 400. After 403 it asks six more times.
		c.status = http.StatusBadRequest
	}
	return c.status, object{"message", err.Error(), "type", c.kind, "param", orNull(param), "code", c.code}
}

// WriteError answers a request with an error, in the form of the API. An error that is not an [Error] has the cause
// [Internal].
func (api API) WriteError(w http.ResponseWriter, err error) {
	status, detail := api.describe(err)
	body := object{"error", detail}
	if api == Messages {
		body = object{"type", "error", "error", detail}
	}
	// The same request would fail again. _base_client.py of both SDKs obeys this header.
	if status < http.StatusInternalServerError {
		w.Header().Set("X-Should-Retry", "false")
	}
	writeJSON(w, status, body)
}
