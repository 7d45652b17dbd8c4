package service

import (
	"net"
	"net/http"
	"strconv"
	"time"
)

// Transport returns the HTTP set-up of every client of a job, for this many requests at once.
//
// It has no time limit for headers, because they come only when a reply is complete. It closes
// idle connections after 2.5 s, before uvicorn does after 5 s; otherwise a request could meet a
// connection that is being closed. It ignores the proxy of the environment, which on a cluster is
// the way out; a client of servers that may be outside sets Proxy.
func Transport(connections int) *http.Transport {
	return &http.Transport{
		DialContext:         (&net.Dialer{Timeout: 10 * time.Second, KeepAlive: 15 * time.Second}).DialContext,
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: connections,
		IdleConnTimeout:     2500 * time.Millisecond,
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
