package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

// membership decides which servers belong to the job. It applies the list of addresses, probes all servers at the start,
// and has the monitor watch exactly the listed ones.
type membership struct {
	cfg        Config
	network    network
	fleet      *fleet
	prober     *prober
	monitor    *monitor
	teacher    *teacher
	background *background
	// startWarnings takes the warnings of the probe, and warnings takes those that come during a job.
	startWarnings, warnings *notice.Channel
}

// probeAll implements [Policy.Probe]. It probes all listed servers at once, and records the results in one step.
func (m *membership) probeAll(ctx context.Context) error {
	all := m.fleet.all()
	errs := make([]error, len(all))
	var group sync.WaitGroup
	for i, r := range all {
		group.Go(func() { errs[i] = m.prober.newProbe(r).run(ctx) })
	}
	group.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var ready []*replica
	for i, err := range errs {
		if err == nil {
			ready = append(ready, all[i])
		} else if v := blame.Of(err); v != blame.Gone && v != blame.Outage {
			return m.prober.withAddress(all[i], err)
		}
	}
	if len(ready) == 0 {
		return m.prober.withAddress(all[0], errs[0])
	}
	s, err := m.prober.commonCapabilities(ready)
	if err != nil {
		return err
	}
	m.fleet.change(func(l *ledger) {
		isFirst := l.adoptProbe(s, all, errs)
		m.warnOfUnused(l, all)
		m.teacher.rememberWeights(s, ready)
		if isFirst {
			m.warnOfSetup(s, all, ready)
			m.beginWatching(l.listed())
		}
	})
	return nil
}

// beginWatching starts the goroutines that watch the replicas and the file with their addresses.
func (m *membership) beginWatching(listed []*replica) {
	for _, r := range listed {
		m.monitor.startWatch(r)
	}
	if m.cfg.URLsFile != "" {
		m.background.spawn(m.followFile)
	}
}

// warnOfUnused warns of each server that gets no work after the probe.
func (m *membership) warnOfUnused(l *ledger, all []*replica) {
	for _, r := range all {
		if _, err := l.state(r); err != nil {
			m.startWarnings.WarnEach(notice.ServerUnused, fmt.Sprintf("%v. It gets no work until then", m.prober.withAddress(r, err)))
		}
	}
}

// warnOfSetup warns of servers that work, but less well than they could. ready has the replicas that have passed the probe.
func (m *membership) warnOfSetup(s *Capabilities, all, ready []*replica) {
	if i := slices.IndexFunc(all, func(r *replica) bool { return r.probeResult.Load().hidesRanks }); i >= 0 {
		m.startWarnings.WarnEach(notice.ServerSetup, fmt.Sprintf("server %s reports several data-parallel ranks, but refuses a request that names one, so turns and branches can lose their prefix cache; "+
			"if it is a proxy, list its servers in policy.urls", all[i].conn.Name))
	}
	for _, r := range ready {
		if m.cfg.OmitSeeds && !r.probeResult.Load().omitsSeeds {
			m.startWarnings.WarnEach(notice.ServerSetup, fmt.Sprintf("policy.omit_seeds: server %s still gets seeds, because it has not shown that its replies differ without them; "+
				"that is so with llama-server, and with SGLang's --enable-deterministic-inference", r.conn.Name))
		}
	}
	if s.Router && !s.Spans && s.Weights != "" {
		m.startWarnings.WarnEach(notice.ServerSetup, "the router can name the weights of another worker than the one that samples; list the workers in policy.urls, or use kind: server and start vLLM with --enable-scale-out")
	}
}

// setURLs implements [Policy.SetURLs]. It starts to watch each server that joins, and stops watching each that leaves.
func (m *membership) setURLs(addresses []string) error {
	if len(addresses) == 0 {
		return errors.New("the list of servers is empty")
	}
	var candidates []*replica
	for _, address := range addresses {
		conn, err := m.network.connect(address)
		if err != nil {
			return err
		}
		candidates = append(candidates, newReplica(conn, m.cfg.Dialect, m.cfg.Model))
	}
	m.fleet.change(func(l *ledger) {
		joined, left := l.list(candidates)
		for _, r := range joined {
			m.monitor.startWatch(r)
		}
		for _, r := range left {
			m.monitor.stopWatch(r)
		}
	})
	return nil
}

// followFile reads [Config.URLsFile] every second until Close, and applies its changes. A file that cannot be used
// changes nothing. The warning about such a file comes at the second reading, because the first may have met a file
// that was being written.
func (m *membership) followFile() {
	for failures := 0; sleep(m.background.ctx, time.Second) == nil; {
		list, err := m.cfg.addresses()
		if err == nil {
			err = m.setURLs(list)
		}
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == 2 {
			m.warnings.WarnEach(notice.ServerSetup, fmt.Sprintf("policy.urls_file %s: the servers stay as they are: %v", m.cfg.URLsFile, err))
		}
	}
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
