package chatapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
)

// This file decides whether an answer is passed on to a program, and who has caused one that is not.

func (x *exchange) isStream() bool {
	return strings.HasPrefix(x.Header.Get("Content-Type"), "text/event-stream")
}

// failedPart returns nil for a whole, good answer. Otherwise it returns the exchange that says what went wrong. An
// error within an answer of status 200 gets the status that it would have had by itself.
func (x *exchange) failedPart() *exchange {
	if x.Status < http.StatusOK || x.Status >= http.StatusMultipleChoices {
		return x
	}
	if x.isStream() {
		return x.failedEvent()
	}
	text := bytes.TrimSpace(x.Text)
	switch {
	case json.Valid(text):
		return x.failedValue(text)
	case len(text) == 0 || text[0] == '{':
		return &exchange{client: x.client, err: errors.New("the answer breaks off")}
	}
	return x
}

// failedEvent is [exchange.failedPart] for a stream.
func (x *exchange) failedEvent() *exchange {
	ended := false
	for line := range bytes.Lines(x.Text) {
		data, isData := bytes.CutPrefix(line, []byte("data:"))
		if !isData {
			continue
		}
		data = bytes.TrimSpace(data)
		if !json.Valid(data) {
			// A stream that breaks off within its last event has not ended either.
			ended = string(data) == "[DONE]"
			continue
		}
		if failed := x.failedValue(data); failed != nil {
			return failed
		}
		// Some servers of Chat send no [DONE].
		hasReason := gjson.GetBytes(data, "choices.0.finish_reason").Str != ""
		ended = ended || hasReason || slices.Contains(lastEvents, gjson.GetBytes(data, "type").Str)
	}
	if !ended {
		return &exchange{client: x.client, err: errors.New("the stream breaks off")}
	}
	return nil
}

// lastEvents end a stream of Messages or Responses.
var lastEvents = []string{"message_stop", "response.completed", "response.incomplete"}

// failedValue is [exchange.failedPart] for one JSON value, which is a whole answer or an event.
func (x *exchange) failedValue(value []byte) *exchange {
	part := &exchange{client: x.client, Status: http.StatusOK, Header: x.Header, Text: value}
	// Responses has its errors in two more places: in the event response.failed, and as an event of its own.
	if response := gjson.GetBytes(value, "response"); response.IsObject() {
		part.Text = []byte(response.Raw)
	}
	inner := part.innerError()
	if gjson.GetBytes(value, "type").Str == "error" && !inner.Exists() {
		inner = gjson.ParseBytes(value)
	}
	finish := gjson.GetBytes(value, "choices.0.finish_reason").Str
	// vLLM ends the replies that it was writing with "abort" when it shuts down.
	if !inner.Exists() && gjson.GetBytes(value, "error").Str == "" && finish != "abort" && finish != "error" {
		return nil
	}
	status := http.StatusInternalServerError
	code := inner.Get("code").Str
	if inner.Get("type").Str == "invalid_request_error" || strings.HasPrefix(code, "invalid_") || code == "context_length_exceeded" {
		status = http.StatusBadRequest
	}
	part.Status = cmp.Or(part.innerStatus(), status)
	return part
}

var (
	// unknownModel matches what routers and some APIs say with status 400.
	unknownModel = lazyregexp.New(`(?i)model[ _]not[ _](found|exist)|(invalid|unknown|not a valid|no such) model|model \S+ (does not exist|not found)`)
	tooLong      = lazyregexp.New(windowFull.String() + `|` + promptTooLong.String() + `|maximum input length`)
	statedWindow = lazyregexp.New(`(?i)maximum context length is (\d+)`)
)

// blameRaw returns the error of a failed exchange, or nil if the program must get the answer.
func (x *exchange) blameRaw(request []byte) error {
	err := x.failure()
	e, _ := errors.AsType[*Error](err) // failure returns no other
	switch verdict := blame.Of(err); {
	case x.Status >= http.StatusMultipleChoices && x.Status < http.StatusBadRequest:
		e.Message = "the server redirects, and the key is sent to no other address (see url): " + e.Message
		return blame.Mark(blame.Job, e)
	case slices.Contains([]int{http.StatusOK, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}, x.Status):
		// The server lacks the model or the API. No reply of the policy could have avoided that.
		return blame.Mark(blame.Job, e)
	case verdict == blame.Infrastructure:
		// If a few tries were all, the rollouts that ask this server would be lost in an outage, and the others not.
		return blame.Mark(blame.Gone, e)
	case verdict != blame.Refused:
		return err
	case x.says(unknownModel, request):
		e.Message = "no such model (see model): " + e.Message
		return blame.Mark(blame.Job, e)
	case x.Status == http.StatusRequestEntityTooLarge, x.says(tooLong, request) && !x.says(overQuota, request) && !x.limitFillsWindow(request):
		// The policy may have written too much, for example an answer that does not fit the window of its judge.
		return nil
	}
	// Say the server does not know a field. The program would fail, and the policy would get 0 for nothing.
	return err
}

// says reports whether the answer has words that match. Errors often repeat the request, so its words prove nothing.
func (x *exchange) says(words *lazyregexp.Regexp, request []byte) bool {
	request = bytes.ToLower(request)
	return slices.ContainsFunc(words.FindAll(x.Text, -1), func(found []byte) bool { return !bytes.Contains(request, bytes.ToLower(found)) })
}

// limitFillsWindow reports whether the program's limit for the reply leaves no room for any prompt.
func (x *exchange) limitFillsWindow(request []byte) bool {
	stated := statedWindow.FindSubmatch(x.Text)
	if stated == nil {
		return false
	}
	window, _ := strconv.Atoi(string(stated[1])) // too many digits give the largest number
	return replyLimit(request) >= window
}
