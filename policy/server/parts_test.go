package server

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/policy/internal/dialect"
	"focus/policy/scripted"
	"focus/rollout"
)

// The functions in this file build single parts for their tests, without a Policy.

// transportFunc is a transport without a network.
type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// backgroundOf returns a background that stops with the test.
func backgroundOf(t *testing.T) *background {
	b := newBackground()
	t.Cleanup(b.stop)
	return b
}

// scriptedModel returns a model with the scripted tokenizer, which has one id for each byte.
func scriptedModel() *localModel { return newLocalModel(new(scripted.NewChat()), "", "") }

// replicasAt returns new replicas for hosts, such as "a b".
func replicasAt(t *testing.T, transport http.RoundTripper, hosts string) (replicas []*replica) {
	for host := range strings.FieldsSeq(hosts) {
		conn, err := network{transport: transport}.connect("http://" + host)
		require.NoError(t, err)
		replicas = append(replicas, newReplica(conn, "", ""))
	}
	return replicas
}

// fleetOf returns a fleet that lists these replicas. They are not probed, and all get work.
func fleetOf(replicas []*replica) *fleet {
	cfg := Defaults()
	f := newFleet(cfg, 100, newServedModel(cfg), new(counters), new(notice.Channel))
	f.change(func(l *ledger) { l.list(replicas) })
	return f
}

// senderOf returns a sender with the default settings for the replicas of a fleet.
func senderOf(t *testing.T, f *fleet) *sender {
	aborter := newAborter(backgroundOf(t), "")
	return newSender(Defaults(), scriptedModel(), f.served, aborter, newPauser(f, f.served, aborter))
}

// proberOf returns a prober with the default settings for the replicas of a fleet.
func proberOf(t *testing.T, f *fleet) *prober {
	sd := senderOf(t, f)
	return &prober{cfg: Defaults(), model: sd.model, served: f.served, sender: sd, fleet: f}
}

// probeFleet probes each replica of the prober's fleet, and records the result. Nothing watches them afterwards.
func probeFleet(t *testing.T, pb *prober) {
	all := pb.fleet.all()
	for _, r := range all {
		require.NoError(t, pb.newProbe(r).run(t.Context()))
	}
	common, err := pb.commonCapabilities(all)
	require.NoError(t, err)
	pb.fleet.change(func(l *ledger) { l.adoptProbe(common, all, make([]error, len(all))) })
}

// observerOf probes the replicas of a fleet, and returns an observer for them.
func observerOf(t *testing.T, f *fleet) *observer {
	pb := proberOf(t, f)
	probeFleet(t, pb)
	return &observer{fleet: f, served: f.served, sender: pb.sender, prober: pb, background: backgroundOf(t)}
}

// onFarm runs a test with a fake clock, the machines a and b, and a fleet that lists them. The machines keep labels.
func onFarm(t *testing.T, test func(t *testing.T, machines *farm, f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		machines := newFarm(t, build{labels: true}, "a b")
		test(t, machines, fleetOf(replicasAt(t, machines, "a b")))
	})
}

// statesOf returns the state of each server of a fleet, such as "up stale".
func statesOf(f *fleet) string {
	var states []string
	for _, s := range f.servers() {
		states = append(states, s.State)
	}
	return strings.Join(states, " ")
}

// shortRequest returns a request for at most 8 ids.
func shortRequest() *dialect.Request {
	return &dialect.Request{Prompt: rollout.NewTokens(1, 2), Sampling: sampling(8), Max: 8, Echo: true}
}

// requireUnwatched fails if a machine gets any request in the time of several health checks.
func requireUnwatched(t *testing.T, machines *farm, host string) {
	t.Helper()
	var paths []string
	machines.with(host, func(unwatched *machine) {
		machines.before = func(m *machine, path string) {
			if m == unwatched {
				paths = append(paths, path)
			}
		}
	})
	time.Sleep(3 * healthEvery)
	machines.with(host, func(*machine) { machines.before = nil })
	require.Empty(t, paths, "machine %s got requests", host)
}
