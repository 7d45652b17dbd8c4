package fake

import (
	"errors"
	"net"
	"net/http"
	"sync"

	"focus/internal/testkit/gpu"
)

// fleet is the replicas of one program.
type fleet struct {
	started  sync.Mutex // held until all replicas listen
	replicas []*Endpoint
	batch    gpu.Batch
}

// startFleet starts the first replica on addr, and the others on free ports of the same host.
func startFleet(c Config, addr string) (*fleet, error) {
	f := &fleet{batch: gpu.Batch{Model: c.gpuModel(), Engines: c.replicas}}
	if c.Speed > 0 {
		c.fleet = f
	}
	f.started.Lock()
	defer f.started.Unlock()
	for range c.replicas {
		e, err := StartOn(c, addr)
		if err != nil {
			return nil, errors.Join(err, f.close())
		}
		host, _, _ := net.SplitHostPort(addr) // StartOn has checked it
		f.replicas = append(f.replicas, e)
		addr = net.JoinHostPort(host, "0")
	}
	return f, nil
}

func (f *fleet) close() (err error) {
	for _, e := range f.replicas {
		err = errors.Join(err, e.Close())
	}
	return err
}

// report answers GET /batch.
func (s *Server) report(w http.ResponseWriter) {
	f := s.config.fleet
	f.started.Lock()
	defer f.started.Unlock()
	out := struct {
		URLs []string `json:"urls"`
		gpu.Result
		Computed    int `json:"computed_ids"`
		Preemptions int `json:"preemptions"`
	}{Result: f.batch.Result()}
	for _, e := range f.replicas {
		load := e.gpu.Load()
		out.URLs = append(out.URLs, e.URL)
		out.Computed += load.Computed
		out.Preemptions += load.Preemptions
	}
	s.json(w, out)
}
