package service

import (
	"net"
	"net/http"
	"strconv"
	"time"
)

// IdleTime is how long a connection may be idle. uvicorn closes it after 5 s, and a request must
// not meet a connection that is being closed.
const IdleTime = 2500 * time.Millisecond

// Dialer returns how every client of a job connects.
func Dialer() *net.Dialer { return &net.Dialer{Timeout: 10 * time.Second, KeepAlive: 15 * time.Second} }

// Transport returns the HTTP set-up of a client of a job, for this many requests at once.
//
// It has no time limit for headers, because they come only when a reply is complete. It ignores the
// proxy of the environment, which on a cluster is the way out; a client of servers that may be
// outside sets Proxy.
func Transport(connections int) *http.Transport {
	return &http.Transport{
		DialContext:         Dialer().DialContext,
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: connections,
		IdleConnTimeout:     IdleTime,
	}
}

// RetryAfter returns how long an answer asks the client to wait, up to an hour, or 0.
func RetryAfter(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 {
		return time.Duration(min(seconds, 3600) * float64(time.Second))
	}
	if at, err := http.ParseTime(text); err == nil {
		return min(max(0, time.Until(at)), time.Hour)
	}
	return 0
}
