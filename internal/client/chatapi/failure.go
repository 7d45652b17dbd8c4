package chatapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
)

// Error is a failed request.
type Error struct {
	// Status is the HTTP status, or 0 without an answer.
	Status int
	// Message has the server's own words.
	Message string
	// Full says that the conversation does not fit the model's window, and Late that the time limit has passed.
	Full, Late bool

	// overRate says that the request is Full because it alone is more than the API takes in a minute.
	overRate   bool
	retryAfter time.Duration
}

func (e *Error) Error() string { return e.Message }

var tooLarge = lazyregexp.New(`(?i)request[ _]too[ _]large`)

const (
	keyRejected   = "key rejected (api_key_env names the variable that has it): "
	promptRefused = "the API refuses this prompt: "
)

// innerError returns the error object of an answer. Gemini puts it into a list, and OpenRouter also into a choice.
func (x *exchange) innerError() gjson.Result {
	for _, path := range []string{"error", "0.error", "choices.0.error"} {
		if e := gjson.GetBytes(x.Text, path); e.IsObject() {
			return e
		}
	}
	return gjson.Result{}
}

// innerStatus returns the status of an error in an answer with status 200, or 0. Routers send that
// status before the model has begun.
func (x *exchange) innerStatus() int {
	if x.Status != http.StatusOK {
		return 0
	}
	switch e := x.innerError(); {
	case e.Get("code").Int() >= 400 && e.Get("code").Int() < 600:
		return int(e.Get("code").Int())
	case e.Get("type").Str == "overloaded_error":
		return blame.StatusOverloaded
	}
	return 0
}

// failure describes an exchange that gave no reply.
func (x *exchange) failure() error {
	if errors.Is(x.err, context.DeadlineExceeded) && blame.OfConnection(x.err) != blame.Gone {
		return &Error{Late: true, Message: "no answer within the time limit (timeout)"}
	}
	password, _ := x.client.url.User.Password()
	hide := service.Hiding(cmp.Or(x.client.key, password))
	if x.Status == 0 {
		return blame.Mark(blame.OfConnection(x.err), &Error{Message: "no answer: " + string(hide([]byte(x.err.Error())))})
	}
	body := gjson.ParseBytes(x.Text)
	words := cmp.Or(x.innerError().Get("message").Str, body.Get("error").Str, body.Get("message").Str, body.Get("detail").Str, string(x.Text))
	status := cmp.Or(x.innerStatus(), x.Status)
	e := &Error{Status: status, retryAfter: service.RetryAfter(x.Header)}
	verdict := blame.OfStatus(status)
	meaning := ""
	switch {
	case status == http.StatusOK:
		verdict, meaning = blame.Infrastructure, "the answer is not that of a chat API: "
	case status == http.StatusForbidden && x.innerError().Get("metadata.reasons").Exists():
		verdict, meaning = blame.Refused, promptRefused
	case verdict == blame.Job:
		meaning = keyRejected
	case status == http.StatusPaymentRequired, blame.OutOfCredit(x.Text):
		verdict, meaning = blame.Job, "no credit left: "
	case status == http.StatusRequestEntityTooLarge, status == http.StatusTooManyRequests && tooLarge.Match(x.Text):
		verdict = blame.Refused
		e.Full = true
		e.overRate = !windowFull.Match(x.Text)
	case status == http.StatusTooManyRequests:
		meaning = "rate limit (see requests_per_minute and tokens_per_minute): "
	case status == http.StatusServiceUnavailable, status == blame.StatusOverloaded:
		meaning = "not ready yet, or overloaded: "
	case status == http.StatusNotFound:
		meaning = "no such model or route (see model and url): "
	case verdict == blame.Refused:
		e.Full = saysFull(x.Text, words)
	}
	e.Message = fmt.Sprintf("%sstatus %d: %s", meaning, status, service.Excerpt(hide([]byte(words))))
	return blame.Mark(verdict, e)
}
