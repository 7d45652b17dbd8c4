package concurrency

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func servers(n, cache int) []Server {
	return slices.Repeat([]Server{{Up: true, CacheSize: cache, Open: 50, Limit: 100}}, n)
}

func TestStart(t *testing.T) {
	for name, c := range map[string]struct {
		state  State
		single bool
		want   int
	}{
		"no server":                   {want: 256},
		"one server":                  {state: State{Servers: servers(1, 1<<20)}, want: 256},
		"large caches":                {state: State{Servers: servers(16, 1<<20)}, want: 4096},
		"medium caches":               {state: State{Servers: servers(16, 204_800)}, want: 1600},
		"ranks behind one address":    {state: State{Servers: []Server{{Up: true, Ranks: 16, CacheSize: 16 << 20}}}, want: 4096},
		"four workers":                {state: State{Servers: servers(16, 1<<20), Workers: 4}, want: 1024},
		"unknown caches":              {state: State{Servers: servers(16, 0)}, want: 1024},
		"servers that are down":       {state: State{Servers: make([]Server, 16)}, want: 256},
		"no environment":              {state: State{Servers: servers(2, 1000)}, single: true, want: 1024},
		"no environment, no size":     {state: State{Servers: servers(2, 0)}, single: true, want: 256},
		"a trainer's batch":           {state: State{Servers: servers(1, 1000), Groups: 100}, want: 800},
		"a trainer's batch, no size":  {state: State{Servers: servers(1, 0), Groups: 100}, want: 256},
		"a batch of a million groups": {state: State{Servers: servers(1, 1000), Groups: 1 << 20}, want: Most},
	} {
		r := Rule{Least: Default, Environment: !c.single, GroupSize: 8}
		c.state.Room = Most
		assert.Equal(t, c.want, r.Next(c.state), name)
	}
}

func TestGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*State, *Server)
		want   int
	}{
		"the server keeps up":   {func(*State, *Server) {}, 384},
		"a few requests wait":   {func(_ *State, s *Server) { s.Waiting = 5 }, 384},
		"a queue in the server": {func(_ *State, s *Server) { s.Waiting = 6 }, 256},
		"no room in the cache":  {func(_ *State, s *Server) { s.CacheFull = true }, 256},
		"no report of the load": {func(_ *State, s *Server) { s.LoadUnknown = true }, 256},
		"a full gauge":          {func(_ *State, s *Server) { s.KVCache = 0.9 }, 256},
		"no free slot":          {func(_ *State, s *Server) { s.Limit = 50 }, 256},
		"the server is down":    {func(_ *State, s *Server) { s.Up = false }, 256},
		"requests are not sent": {func(s *State, _ *Server) { s.Asking = 76 }, 256},
		"the limit is not used": {func(s *State, _ *Server) { s.InFlight = 255 }, 256},
		"little room in memory": {func(s *State, _ *Server) { s.Room = 10 }, 266},
	} {
		r := Rule{Least: Default, Environment: true}
		s := State{Servers: servers(1, 0), InFlight: 256, Asking: 50, Room: Most}
		c.change(&s, &s.Servers[0])
		assert.Equal(t, 256, r.Limit(s), name)
		assert.Equal(t, c.want, r.Next(s), name)
	}
}

func TestOnlyTheMachineLowersTheLimit(t *testing.T) {
	r := Rule{Least: Default, Environment: true}
	s := State{Servers: servers(1, 0), Room: Most}
	for range 20 {
		s.InFlight = r.Next(s)
	}
	s.Servers[0].CacheFull = true
	assert.Equal(t, Most, r.Next(s))
	s.Room = -384
	assert.Equal(t, 16_000, r.Next(s))
	s.Room = -Most
	assert.Equal(t, Default, r.Next(s))
}
