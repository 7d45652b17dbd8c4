package value

import (
	"fmt"
	"maps"
)

// cause says why a value is missing.
type cause string

const (
	// causePrompt: the prompt of the state could not be rendered.
	causePrompt cause = "prompt"
	// causeUnreachable: the server did not answer, or the connection broke.
	causeUnreachable cause = "unreachable"
	// causeTimeout: the server did not answer within the timeout.
	causeTimeout cause = "timeout"
	// causeStatus: the HTTP status was not 200.
	causeStatus cause = "status"
	// causeBadReply: the answer, or this value in it, has the wrong form.
	causeBadReply cause = "bad_reply"
	// causeLength: the answer has more or fewer values than the request has
	// states.
	causeLength cause = "wrong_length"
	// causeNull: the server has no value for this state.
	causeNull cause = "null"
	// causeNotFinite: the value is NaN or infinite.
	causeNotFinite cause = "not_finite"
	// causeClosed: the client was closed before the answer came.
	causeClosed cause = "closed"
)

// missingError is a failed request or a missing value.
type missingError struct {
	Why    cause
	Detail string
}

func (e *missingError) Error() string { return fmt.Sprintf("%s: %s", e.Why, e.Detail) }

func bad(why cause, format string, args ...any) *missingError {
	return &missingError{why, fmt.Sprintf(format, args...)}
}

// Failures returns the number of missing values by cause.
func (c *Client) Failures() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.failures)
}

func (c *Client) count(why cause) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures[string(why)]++
}
