package serve

import (
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
)

// weights is the state behind the routes with which vLLM takes new weights.
type weights struct {
	version atomic.Value // a string
	// loads counts the checkpoints that were loaded.
	loads atomic.Int64
}

func (s *Server) routeWeights() {
	s.weights.version.Store("default")
	s.route(http.MethodGet, "/weight_info", func(w http.ResponseWriter, _ *http.Request) {
		s.write(w, http.StatusOK, map[string]any{"weight_version": s.weights.version.Load()})
	})
	s.route(http.MethodGet, "/is_paused", func(w http.ResponseWriter, _ *http.Request) {
		s.write(w, http.StatusOK, map[string]bool{"is_paused": s.open.isPaused()})
	})
	commands := map[string]http.HandlerFunc{
		"/abort_requests": s.abortRequests, "/pause": s.pause, "/resume": s.resume,
		"/collective_rpc": s.reload, "/update_weight_version": s.rename,
	}
	for path, h := range commands {
		s.route(http.MethodPost, path, http.NewCrossOriginProtection().Handler(s.checkHost(h)).ServeHTTP)
	}
}

// checkHost refuses a request for a host that is not in Config.Hosts.
func (s *Server) checkHost(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		listed := slices.ContainsFunc(s.config.Hosts, func(name string) bool { return strings.EqualFold(name, host) })
		if s.config.Hosts != nil && !listed && !net.ParseIP(host).IsLoopback() {
			s.detail(w, http.StatusForbidden, "this server takes orders only under a loopback address; start it with --allow-weights")
			return
		}
		next(w, r)
	}
}

func (s *Server) reload(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Method string
		Kwargs struct {
			Path string `json:"weights_path"`
		}
	}
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, s.config.MaxBody)).Decode(&call)
	if err != nil || call.Method != "reload_weights" {
		s.refuse(w, r, badRequest("method", `send {"method": "reload_weights", "kwargs": {"weights_path": FOLDER}}`))
		return
	}
	if err := s.config.LoadWeights(r.Context(), call.Kwargs.Path); err != nil {
		s.refuse(w, r, badRequest("weights_path", "%s", err))
		return
	}
	s.weights.loads.Add(1)
	s.write(w, http.StatusOK, map[string][]any{"results": {nil}})
}

func (s *Server) rename(w http.ResponseWriter, r *http.Request) {
	f := s.body(w, r)
	if f == nil {
		return
	}
	version := f.text("new_version")
	if version == "" {
		s.refuse(w, r, schemaError("new_version", "new_version must be a text"))
		return
	}
	s.weights.version.Store(version)
	s.write(w, http.StatusOK, map[string]any{"success": true, "new_version": version})
}
