package gateway

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"focus/cmd/internal/program/gateway/wire"
)

// Limits of requests.
const (
	// MaxBody is the most bytes of a body, also after it was unpacked.
	MaxBody = 64 << 20
	// MaxBodyWithPictures replaces MaxBody if the policy may take pictures. A screenshot of 1280×720 that no format can
	// compress has 3.7 MB in base64, so 70 of them fit.
	MaxBodyWithPictures = 256 << 20
	// MaxMessages is the most messages of a request.
	MaxMessages = 50_000
	// MaxOpen is how many requests of one session are served at once.
	MaxOpen = 128
	// readTimeout is the time in which a client must send a request that it has begun.
	readTimeout = time.Minute
)

// Gateway serves the sessions of a job on one loopback listener.
type Gateway struct {
	url    string
	secret []byte
	stop   func() error
	// sessions has each open session by its id.
	sessions sync.Map
}

// Listen starts a gateway on a free port.
func Listen() (*Gateway, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for agent programs: %w", err)
	}
	g := &Gateway{url: "http://" + l.Addr().String(), secret: []byte(rand.Text())}
	g.stop = g.serve(l, "")
	return g, nil
}

// Close closes the listener and its connections.
func (g *Gateway) Close() error { return g.stop() }

// serve serves the session onlyID on l, or all sessions if onlyID is empty.
func (g *Gateway) serve(l net.Listener, onlyID string) (stop func() error) {
	server := &http.Server{
		Handler:           http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.route(w, r, onlyID) }),
		ReadHeaderTimeout: readTimeout,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // a program that cannot connect fails, and its player says so
	return sync.OnceValue(func() error {
		defer serving.Wait()
		return server.Close()
	})
}

// The id of a session follows these prefixes in its key and in its path.
const (
	keyPrefix         = "sk-focus-"
	sessionPathPrefix = "/s/"
)

// keyOf returns the API key of a session, which is its random id with a signature. So the gateway knows the key of an
// ended session without keeping it.
func (g *Gateway) keyOf(id string) string {
	mac := hmac.New(sha256.New, g.secret)
	mac.Write([]byte(id))
	return keyPrefix + id + "-" + hex.EncodeToString(mac.Sum(nil)[:16])
}

// authenticate returns the id of the session whose API key a request has. It fails if the key is wrong, or if the path
// names another session.
func (g *Gateway) authenticate(r *http.Request) (id string, ok bool) {
	// A client can send both Authorization and X-Api-Key, with our key in only one of them.
	for _, key := range []string{wire.Key(r.Header), r.Header.Get("X-Api-Key")} {
		id, _, _ = strings.Cut(strings.TrimPrefix(key, keyPrefix), "-")
		if !hmac.Equal([]byte(key), []byte(g.keyOf(id))) {
			continue
		}
		pathNamesSession := strings.HasPrefix(r.URL.Path, sessionPathPrefix)
		return id, !pathNamesSession || strings.HasPrefix(r.URL.Path, sessionPathPrefix+id+"/")
	}
	return "", false
}

// route hands a request to its session. If onlyID is not empty, all other sessions are refused.
func (g *Gateway) route(w http.ResponseWriter, r *http.Request, onlyID string) {
	route := wire.RouteOf(r)
	// The answers to a HEAD request and to a request for a WebSocket say nothing about a session, so they need no key.
	if route.Kind == wire.Hello || route.Kind == wire.Upgrade {
		route.ServeWithoutPolicy(w, r, wire.Model{})
		return
	}
	id, ok := g.authenticate(r)
	if !ok || onlyID != "" && id != onlyID {
		g.refuseKey(w, r, route.API, onlyID)
		return
	}
	found, open := g.sessions.Load(id)
	if !open {
		route.API.WriteError(w, errSessionOver)
		return
	}
	found.(*Session).serve(w, r, route)
}
