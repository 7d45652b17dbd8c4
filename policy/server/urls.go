package server

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"focus/internal/notice"
	"focus/policy/internal/dialect"
)

// SetURLs replaces the list of servers. A new one gets work when it has passed the probe. One that
// is no longer listed gets no new requests, and finishes those that it has.
func (p *Policy) SetURLs(addresses []string) error {
	if len(addresses) == 0 {
		return errors.New("the list of servers is empty")
	}
	var conns []*dialect.Conn
	for _, address := range addresses {
		c, err := dialect.NewConn(address, p.rt)
		if err != nil {
			return err
		}
		conns = append(conns, c.WithKey(p.key))
	}
	p.change(func() {
		listed := map[*replica]bool{}
		for _, c := range conns {
			listed[p.replicaAt(c)] = true
		}
		for _, r := range p.replicas {
			switch {
			case !p.watching.Load():
			case r.left && listed[r]:
				r.down = errUnprobed
				p.startWatch(r)
			case !r.left && !listed[r]:
				r.unwatch()
			}
			r.left = !listed[r]
		}
	})
	return nil
}

// replicaAt returns the replica with the address of c, and adds it if it is new. The caller holds p.mu.
func (p *Policy) replicaAt(c *dialect.Conn) *replica {
	for _, r := range p.replicas {
		if r.conn.URL.String() == c.URL.String() {
			return r
		}
	}
	r := &replica{conn: c, left: true, query: weightsQuery{lock: make(chan struct{}, 1)}}
	r.probeResult.Store(&probeResult{Capabilities: Capabilities{Echo: true}, id: dialect.Identity{Dialect: cmp.Or(dialect.Named(p.cfg.Dialect), dialect.VLLM()), Model: p.cfg.Model}})
	r.repeats.suspect()
	p.replicas = append(p.replicas, r)
	return r
}

// addresses returns the servers that the configuration lists now.
func (c Config) addresses() (list []string, err error) {
	switch {
	case c.URL != "":
		return []string{c.URL}, nil
	case c.URLsFile == "":
		return c.URLs, nil
	}
	text, err := os.ReadFile(c.URLsFile)
	if err != nil {
		return nil, fmt.Errorf("urls_file: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			list = append(list, line)
		}
	}
	return list, nil
}

// followFile applies the changes of URLsFile. A file that cannot be used changes nothing. That is
// logged at the second reading, because the first may have met a file that was being written.
func (p *Policy) followFile() {
	for failures := 0; sleep(p.life, time.Second) == nil; {
		list, err := p.cfg.addresses()
		if err == nil {
			err = p.SetURLs(list)
		}
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == 2 {
			p.warnings.WarnEach(notice.ServerSetup, fmt.Sprintf("policy.urls_file %s: the servers stay as they are: %v", p.cfg.URLsFile, err))
		}
	}
}
