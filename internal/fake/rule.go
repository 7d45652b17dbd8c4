package fake

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Rule says which completions get which fault. All of its conditions must hold,
// and a zero condition always does. Rules with [ResetBefore] are checked first.
type Rule struct {
	Fault Fault
	// From and To limit the numbers of the requests: [From, To).
	From, To int64
	// Every k matches every k-th request.
	Every int64
	// Share is the part of all requests that match, from 0 to 1. A hash of the
	// number decides.
	Share float64
	// Attempts n matches the first n requests with the same prompt and seed.
	// Later ones succeed.
	Attempts int
	// Match decides by the request. It must not keep it.
	Match func(*Request) bool

	// Delay is waited before the fault.
	Delay time.Duration
	// RetryAfter is the header of a 429 or 503.
	RetryAfter string
}

// Validate reports all invalid fields.
func (r Rule) Validate() error {
	var errs []error
	if r.Fault.Sentence() == "" {
		errs = append(errs, fmt.Errorf("unknown fault %q", r.Fault))
	}
	if r.Fault == ResetBefore && (r.Match != nil || r.Attempts > 0) {
		errs = append(errs, fmt.Errorf("%s acts before the request is read, so it cannot use attempts or match", r.Fault))
	}
	if r.From < 0 || r.To < 0 || r.Every < 0 || r.Attempts < 0 || r.Delay < 0 || r.Share < 0 || r.Share > 1 {
		errs = append(errs, fmt.Errorf("%s: from, to, every, attempts, delay must not be negative, share must be in [0, 1]", r.Fault))
	}
	return errors.Join(errs...)
}

// ParseRule parses a rule from a flag: the fault, then conditions. Examples:
// "http_429,every=10,retry_after=2" and "slow,share=0.01,delay=3s".
func ParseRule(text string) (Rule, error) {
	name, rest, _ := strings.Cut(text, ",")
	r := Rule{Fault: Fault(name)}
	for part := range strings.SplitSeq(rest, ",") {
		if part == "" {
			continue
		}
		key, value, _ := strings.Cut(part, "=")
		var err error
		switch key {
		case "from":
			r.From, err = strconv.ParseInt(value, 10, 64)
		case "to":
			r.To, err = strconv.ParseInt(value, 10, 64)
		case "every":
			r.Every, err = strconv.ParseInt(value, 10, 64)
		case "share":
			r.Share, err = strconv.ParseFloat(value, 64)
		case "attempts":
			r.Attempts, err = strconv.Atoi(value)
		case "delay":
			r.Delay, err = time.ParseDuration(value)
		case "retry_after":
			r.RetryAfter = value
		default:
			err = errors.New("unknown condition")
		}
		if err != nil {
			return r, fmt.Errorf("rule %q: %s: %w", text, key, err)
		}
	}
	if err := r.Validate(); err != nil {
		return r, fmt.Errorf("rule %q: %w", text, err)
	}
	return r, nil
}

// numbered checks the conditions that need only the number.
func (r *Rule) numbered(number int64, seed uint64) bool {
	if number < r.From || r.To > 0 && number >= r.To {
		return false
	}
	if r.Every > 1 && (number+1)%r.Every != 0 {
		return false
	}
	if r.Share > 0 {
		return float64(scramble(seed^scramble(uint64(number)+1))>>11)/(1<<53) < r.Share
	}
	return true
}

// ledger counts the requests with the same prompt and seed, for one rule.
type ledger struct {
	mu   sync.Mutex
	seen map[uint64]int
}

// first reports whether key was used less than n times before.
func (l *ledger) first(key uint64, n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = map[uint64]int{}
	}
	l.seen[key]++
	return l.seen[key] <= n
}
