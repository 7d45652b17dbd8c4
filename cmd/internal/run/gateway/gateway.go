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

	"focus/cmd/internal/run/gateway/wire"
)

// Limits of requests.
const (
	// MaxBody is the most bytes of a body, also after it was unpacked.
	MaxBody = 64 << 20
	// MaxMessages is the most messages of a request.
	MaxMessages = 50_000
	// MaxOpen is how many requests of one session are served at once.
	MaxOpen = 128
	// readLimit is the time in which a client must send a request that it has begun.
	readLimit = time.Minute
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

// serve serves all sessions on l, or only the one with an id.
func (g *Gateway) serve(l net.Listener, only string) (stop func() error) {
	server := &http.Server{
		Handler:           http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.route(w, r, only) }),
		ReadHeaderTimeout: readLimit, MaxHeaderBytes: 64 << 10, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // a program that cannot connect fails, and its player says so
	return sync.OnceValue(func() error {
		defer serving.Wait()
		return server.Close()
	})
}

const keyPrefix = "sk-focus-"

// keyOf signs the random id of a session. So the gateway knows the key of an ended session without keeping it.
func (g *Gateway) keyOf(id string) string {
	mac := hmac.New(sha256.New, g.secret)
	mac.Write([]byte(id))
	return keyPrefix + id + "-" + hex.EncodeToString(mac.Sum(nil)[:16])
}

// opens returns the id of the session that the key of a request opens, if its path names no other.
func (g *Gateway) opens(r *http.Request) (id string, ok bool) {
	for _, key := range []string{wire.Key(r.Header), r.Header.Get("X-Api-Key")} {
		id, _, _ = strings.Cut(strings.TrimPrefix(key, keyPrefix), "-")
		if hmac.Equal([]byte(key), []byte(g.keyOf(id))) {
			return id, !strings.HasPrefix(r.URL.Path, "/s/") || strings.HasPrefix(r.URL.Path, "/s/"+id+"/")
		}
	}
	return "", false
}

func (g *Gateway) route(w http.ResponseWriter, r *http.Request, only string) {
	rt := wire.RouteOf(r)
	if rt.Kind == wire.Hello || rt.Kind == wire.Upgrade {
		rt.Aside(w, r, "")
		return
	}
	id, ok := g.opens(r)
	if !ok || only != "" && id != only {
		rt.API.WriteError(w, wire.Errorf(wire.WrongKey, "this is not the key of the rollout: use the key that came with the address"))
		return
	}
	found, open := g.sessions.Load(id)
	if !open {
		rt.API.WriteError(w, errOver)
		return
	}
	if s := found.(*Session); !rt.Aside(w, r, s.model.Name()) {
		s.handle(w, r, rt)
	}
}

var errOver = wire.Errorf(wire.Over, "the rollout has ended")
