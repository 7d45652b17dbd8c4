// Package testproxy forwards requests to a test's server, so that the test can count, refuse or cut them.
package testproxy

import (
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

// To returns a handler that forwards each request to address, on a connection of its own.
//
// A bare [httputil.ReverseProxy] cuts some streamed responses on a busy machine. Its server closes the body of the
// request when the response begins. If the transport has not yet seen the end of that body, it drops the connection.
func To(t testing.TB, address string) http.Handler {
	t.Helper()
	target, err := url.Parse(address)
	require.NoError(t, err)
	proxy := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport: &http.Transport{DisableKeepAlives: true},
		ErrorLog:  log.New(io.Discard, "", 0), // the client reports what fails
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := http.NewResponseController(w).EnableFullDuplex(); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		proxy.ServeHTTP(w, r)
	})
}
