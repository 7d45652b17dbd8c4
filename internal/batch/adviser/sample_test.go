package adviser

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/policy"
)

func TestAWaitForARetryIsNoLackOfConnections(t *testing.T) {
	for name, c := range map[string]struct {
		open, limit  int
		failed       int64
		queued, held bool
	}{
		"many are turned away":   {open: 4, limit: 512, failed: 40, queued: true},
		"a few wait for a retry": {open: 4, limit: 512, failed: 2},
		"all are sent again":     {open: 8, limit: 512, failed: 40},
		"8 connections for both": {open: 4, limit: 8, failed: 2, held: true},
	} {
		s := policy.Server{State: "up", Open: c.open, Limit: c.limit, Requests: 100, Failed: c.failed}
		queued, held := queues([]policy.Server{s, s}, 16)
		assert.Equal(t, []bool{c.queued, c.held}, []bool{queued, held}, name)
	}
}

func TestWhenTheServersCountAsPaused(t *testing.T) {
	working := policy.Server{State: "up"}
	paused := policy.Server{State: "up", Paused: true}
	ejected := policy.Server{State: "down", Paused: true}
	for name, c := range map[string]struct {
		servers []policy.Server
		want    bool
	}{
		"the only one":        {[]policy.Server{paused}, true},
		"the last that is up": {[]policy.Server{ejected, paused}, true},
		"one of two":          {[]policy.Server{working, paused}, false},
		"none is up":          {[]policy.Server{ejected}, false},
	} {
		assert.Equal(t, c.want, mostArePaused(c.servers), name)
	}
}
