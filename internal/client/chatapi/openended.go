package chatapi

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// This file asks for a reply whose limit of tokens nobody has chosen. Most APIs allow their longest reply if a request
// has no limit. The others get the highest limit that they accept.

const (
	// usualReplyTokens is what such a reply counts against the rate limit before its length is known.
	usualReplyTokens = 512
	// lowestLimit is the lowest limit that is tried after refusals.
	lowestLimit = 256
	// signOfLife is the time limit of the short request which tells a slow reply from a silent API.
	signOfLife = 10 * time.Second
	// mostDoublings is how often the default time limit may double.
	mostDoublings = 5
)

var (
	namesLimit = lazyregexp.New(`(?i)max(imum)?[_ ]?(completion|output|new)?[_ ]?tokens`)
	numbers    = lazyregexp.New(`\d+(,\d{3})*`)
)

// openEnded is what a client has learned about the longest replies of its API.
type openEnded struct {
	// hasTimeout says that the user has chosen the time limit.
	hasTimeout bool
	// needsLimit says that the API refuses a request without a limit, or gives it a default of its own.
	needsLimit atomic.Bool
	// accepted is the highest limit that the API accepts, or 0 if it has refused none.
	accepted atomic.Int64
	// doublings counts how often a slow reply has doubled the time limit.
	doublings atomic.Int64
}

// askOpenEnded is [Client.Ask] for a request whose MaxTokens is only the room of a budget, or 0 for none.
func (c *Client) askOpenEnded(ctx context.Context, r Request) (reply Reply, err error) {
	counted := min(cmp.Or(r.Sampling.MaxTokens, usualReplyTokens), usualReplyTokens)
	err = c.call(ctx, r.PromptTokens+counted, func() (err error) {
		doublings := c.openEnded.doublings.Load()
		r.timeout = c.config.Timeout << doublings
		reply, err = c.attemptLongest(ctx, r)
		if doublings < mostDoublings && c.isOnlySlow(ctx, err) {
			c.openEnded.doublings.CompareAndSwap(doublings, doublings+1)
		}
		return c.blameRequest(ctx, err)
	})
	c.pace.charge(reply.spent - counted)
	return reply, err
}

// isOnlySlow reports whether an attempt has reached the default time limit, although the API answers a short request.
func (c *Client) isOnlySlow(ctx context.Context, err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || !e.Late || c.openEnded.hasTimeout || c.probe == nil {
		return false
	}
	short := *c.probe
	short.timeout = signOfLife
	_, err = c.attempt(ctx, short)
	return err == nil
}

// attemptLongest makes one attempt with as much room for the reply as the API gives.
func (c *Client) attemptLongest(ctx context.Context, r Request) (Reply, error) {
	_, hasMax := c.config.ExtraBody["max_tokens"]
	_, hasCompletion := c.config.ExtraBody["max_completion_tokens"]
	if hasMax || hasCompletion {
		return c.attemptInWindow(ctx, r) // the user has decided about these fields
	}
	if r.Sampling.MaxTokens > 0 || c.openEnded.needsLimit.Load() {
		return c.attemptWithLimit(ctx, r)
	}
	reply, err := c.attempt(ctx, r)
	// A window ends a reply at any length. A cut after exactly 1,000 or 4,096 tokens is the API's default.
	isCutByDefault := reply.Cut && reply.spent > 0 && (reply.spent%256 == 0 || reply.spent%500 == 0)
	if !isCutByDefault && !refusesLimit(err) {
		return reply, err
	}
	longer, again := c.attemptWithLimit(ctx, r)
	if again != nil && blame.Of(again) == blame.Refused && (err == nil || !isFull(again)) {
		return reply, err
	}
	if again == nil {
		c.openEnded.needsLimit.Store(true)
	}
	return longer, again
}

// attemptWithLimit sends a request with ever lower limits, until the API accepts one.
func (c *Client) attemptWithLimit(ctx context.Context, r Request) (Reply, error) {
	wanted := r.Sampling.MaxTokens
	limit := cmp.Or(wanted, max(0, c.Window-r.PromptTokens), rollout.AssumedWindow)
	limit = min(limit, cmp.Or(int(c.openEnded.accepted.Load()), limit))
	for isNamed := false; ; {
		r.Sampling.MaxTokens = limit
		send := c.attempt
		if wanted > 0 && !c.openEnded.needsLimit.Load() {
			send = c.attemptInWindow
		}
		reply, err := send(ctx, r)
		switch {
		case err == nil:
			if isNamed {
				c.openEnded.accepted.Store(int64(limit))
			}
			reply.Full = reply.Full || reply.Cut && limit != wanted
			return reply, nil
		case limit <= lowestLimit:
			return reply, err
		case refusesLimit(err):
			limit, isNamed = lowerLimit(err, limit), true
		case isFull(err) && (wanted == 0 || c.openEnded.needsLimit.Load()):
			// The prompt may fit beside a shorter reply. That says nothing about other prompts.
			limit, isNamed = limit/2, false
		default:
			return reply, err
		}
	}
}

func isFull(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Full
}

// refusesLimit reports whether an API has refused a request for its limit of tokens, or for the lack of one.
func refusesLimit(err error) bool {
	return err != nil && blame.Of(err) == blame.Refused && !isFull(err) && namesLimit.MatchString(err.Error())
}

// lowerLimit returns the limit to try after a refusal. That is the highest lower number in the message, as in "max_tokens
// is too large: 131072. This model supports at most 16384 completion tokens".
func lowerLimit(refusal error, refused int) int {
	_, words, _ := strings.Cut(refusal.Error(), ": ") // the status comes first
	named := 0
	for _, digits := range numbers.FindAllString(words, -1) {
		n, err := strconv.Atoi(strings.ReplaceAll(digits, ",", ""))
		if err == nil && n >= lowestLimit && n < refused {
			named = max(named, n)
		}
	}
	// Gemini names the end of its range, 8193, which it excludes.
	return cmp.Or(named&^1, refused/2)
}
