package chatapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/base/blame"
	"focus/internal/base/service"
)

// Error is a failed request.
type Error struct {
	// Status is the HTTP status, or 0 without an answer.
	Status int
	// Message has the server's own words.
	Message string
	// Full says that the conversation does not fit the model's window, and Late that the time limit has passed.
	Full, Late bool

	retryAfter time.Duration
}

func (e *Error) Error() string { return e.Message }

var (
	windowFull = regexp.MustCompile(`(?i)context[ _](length|size|window)|maximum (allowed|model) length|(prompt|input) is too long|input token count`)
	noCredit   = regexp.MustCompile(`insufficient_quota|credit balance`)
)

// failure describes an exchange that gave no reply.
func (x *exchange) failure(err error) error {
	if errors.Is(err, context.DeadlineExceeded) && blame.OfConnection(err) != blame.Gone {
		return &Error{Late: true, Message: "no answer within the time limit (timeout)"}
	}
	password, _ := x.client.url.User.Password()
	hide := service.Hiding(cmp.Or(x.client.key, password))
	if x.status == 0 {
		return blame.Mark(blame.OfConnection(err), &Error{Message: "no answer: " + string(hide([]byte(err.Error())))})
	}
	body := gjson.ParseBytes(x.body)
	words := cmp.Or(body.Get("error.message").Str, body.Get("error").Str, body.Get("message").Str, body.Get("detail").Str, string(x.body))
	e, verdict, meaning := &Error{Status: x.status, retryAfter: service.RetryAfter(x.header)}, blame.OfStatus(x.status), ""
	switch {
	case x.status == http.StatusOK:
		verdict, meaning = blame.Infrastructure, "the answer is not that of a chat API: "
	case verdict == blame.Job:
		meaning = "key rejected (api_key_env names the variable that has it): "
	case x.status == http.StatusPaymentRequired, noCredit.Match(x.body):
		verdict, meaning = blame.Job, "no credit left: "
	case x.status == http.StatusTooManyRequests:
		meaning = "rate limit (see requests_per_minute and tokens_per_minute): "
	case x.status == http.StatusServiceUnavailable:
		meaning = "not ready yet, or overloaded: "
	case x.status == http.StatusNotFound:
		meaning = "no such model or route (see model and url): "
	case verdict == blame.Refused:
		e.Full = windowFull.Match(x.body)
	}
	e.Message = fmt.Sprintf("%sstatus %d: %s", meaning, x.status, service.Excerpt(hide([]byte(words))))
	return blame.Mark(verdict, e)
}
