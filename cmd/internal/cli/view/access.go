package view

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// policy forbids everything that is not part of the program: scripts and styles in the text of a model
// cannot run, and no address outside this server is ever opened.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// NewKey returns a key that cannot be guessed.
func NewKey() string {
	b := make([]byte, 16)
	rand.Read(b) // it never fails
	return hex.EncodeToString(b)
}

// guard refuses requests of other web pages, which can reach this server by a name that they
// control, and of other users of this machine, who do not have the key.
func (s *Server) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			http.Error(w, "this server only answers GET", http.StatusMethodNotAllowed)
			return
		}
		if !s.knownHost(r.Host) {
			http.Error(w, "this server does not answer to the name "+visible(r.Host)+"; allow it with --host-name", http.StatusForbidden)
			return
		}
		if s.cfg.Key == "" || s.hasKey(r) {
			next.ServeHTTP(w, r)
			return
		}
		if !s.fits(r.URL.Query().Get("key")) {
			http.Error(w, "the address needs its key: open the address that focus view printed", http.StatusForbidden)
			return
		}
		http.SetCookie(w, &http.Cookie{Name: s.cookie(), Value: s.cfg.Key, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
		// The key must not stay in the address, which people copy. This page goes on by itself: after a
		// redirect, a browser would not send the new cookie if the first link was on another site.
		q := r.URL.Query()
		q.Del("key")
		to := url.URL{Path: "./" + r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:], RawQuery: q.Encode()}
		s.render(w, "enter", to.String())
	})
}

// hasKey looks for the key in the cookie, or in the header that Prometheus sends.
func (s *Server) hasKey(r *http.Request) bool {
	if c, err := r.Cookie(s.cookie()); err == nil && s.fits(c.Value) {
		return true
	}
	bearer, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return ok && s.fits(bearer)
}

func (s *Server) fits(key string) bool {
	return subtle.ConstantTimeCompare([]byte(key), []byte(s.cfg.Key)) == 1
}

// cookie returns a name of its own for each key, because a browser sends the cookies of all ports of a host to each
// of them. A server that starts again with the same key thus finds its cookie. Only those who get the cookie see its
// name, and they have the key.
func (s *Server) cookie() string {
	sum := sha256.Sum256([]byte(s.cfg.Key))
	return "focus-" + hex.EncodeToString(sum[:4])
}

func (s *Server) knownHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() {
		return true
	}
	return strings.EqualFold(host, "localhost") || s.cfg.HostName != "" && strings.EqualFold(host, s.cfg.HostName)
}
