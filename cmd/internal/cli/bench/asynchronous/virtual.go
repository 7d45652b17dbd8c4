package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

// bubble calls a function with a clock of its own, which moves only while all goroutines of the function wait.
type bubble func(func())

// inVirtualTime calls f and ends the program. Only a test can make a bubble, so f runs as one.
func inVirtualTime(f func(bubble) error) {
	test := func(t *testing.T) {
		if err := f(bubblesOf(t)); err != nil {
			t.Fatal(err)
		}
	}
	matchAll := func(_, _ string) (bool, error) { return true, nil }
	testing.Main(matchAll, []testing.InternalTest{{Name: "steps", F: test}}, nil, nil)
}

func bubblesOf(t *testing.T) bubble {
	return func(f func()) { synctest.Test(t, func(*testing.T) { f() }) }
}

// handlers is a transport that calls the handler of each host, because a wait for the network would stop virtual time.
type handlers map[string]http.Handler

func (h handlers) RoundTrip(r *http.Request) (response *http.Response, err error) {
	defer func() {
		// The fake server ends the handler of a cancelled request with this panic, which an HTTP server would catch.
		if p := recover(); p == http.ErrAbortHandler {
			err = errors.Join(http.ErrAbortHandler, r.Context().Err())
		} else if p != nil {
			panic(p)
		}
	}()
	w := httptest.NewRecorder()
	h[r.URL.Host].ServeHTTP(w, r)
	return w.Result(), nil
}
