package main

import (
	"time"

	"focus/internal/testkit/gpu"
	"focus/policy/internal/pool"
)

// blockSize is the number of tokens in a block of the simulated KV cache. It is larger than vLLM's default, which makes
// the simulation faster.
const blockSize = 64

// model returns the speed and the cache sizes of a simulated GPU in this setting.
func (s setting) model(sh shape) gpu.Model {
	m := gpu.H100(1)
	m.Block = blockSize
	m.Cache = int(s.cache * float64(m.Cache))
	m.Offload = int(s.offload * float64(m.Cache))
	m.Drafts = s.drafts
	m.Accept = s.accept
	m.DraftCost = s.draftCost
	m.Attend = sh.attend
	return m
}

// engine is one simulated GPU.
type engine struct {
	*gpu.Scheduler
	clock *clock
	// busy is the total time of the GPU's steps.
	busy     time.Duration
	stepping bool
}

func (e *engine) add(r *gpu.Request) {
	e.Add(r, e.clock.now())
	if !e.stepping {
		e.step()
	}
}

func (e *engine) step() {
	e.EndStep()
	e.stepping = !e.Idle()
	if e.stepping {
		took := time.Duration(e.BeginStep(e.clock.now()) * float64(time.Second))
		e.busy += took
		e.clock.after(took, e.step)
	}
}

// server is a simulated address that a client can choose: one GPU, or several that take turns behind a load balancer.
type server struct {
	engines  []*engine
	requests int
}

// serversOf makes one server of every n simulated GPUs, which share a load balancer.
func serversOf(engines []*engine, n int) (servers []*server) {
	for i := 0; i < len(engines); i += n {
		servers = append(servers, &server{engines: engines[i : i+n]})
	}
	return servers
}

// send gives a request to the server's next GPU, and waits in virtual time until the request has ended.
func (s *server) send(p *process, r *gpu.Request) {
	s.requests++
	chosen := s.engines[s.requests%len(s.engines)]
	r.Ended = p.wake
	chosen.add(r)
	p.wait()
}

// load returns what focus reads from the server's metrics.
func (s *server) load() (sum pool.Load) {
	for _, e := range s.engines {
		l := e.Load()
		sum.Running += l.Running
		sum.Waiting += l.Waiting
		sum.Cache = max(sum.Cache, l.Usage)
		sum.Queried += float64(l.Queries)
		sum.Hits += float64(l.Hits)
	}
	return sum
}
