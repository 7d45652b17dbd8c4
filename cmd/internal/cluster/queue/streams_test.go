package queue

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// shortLease brings back a ticket that has gone to a request of a lost node.
const shortLease = time.Second

// nodes is a cluster of three servers, whose names are their indices.
type nodes struct {
	t        *testing.T
	settings []string
	urls     []string
	running  [3]*server.Server
}

// newNodes starts no server. Their limits are the defaults of the official Helm chart.
func newNodes(t *testing.T) *nodes {
	var addresses, routes []string
	var held []net.Listener
	for range 6 {
		free := must(net.Listen("tcp", "127.0.0.1:0"))
		held = append(held, free)
		addresses = append(addresses, free.Addr().String())
	}
	for _, address := range addresses[3:] {
		routes = append(routes, "nats://"+address)
	}
	n := &nodes{t: t}
	for i := range 3 {
		n.urls = append(n.urls, "nats://"+addresses[i])
		n.settings = append(n.settings, fmt.Sprintf(
			"server_name: n%d, listen: %q, authorization {token: %q, timeout: 60}, jetstream {store_dir: %q, max_memory_store: 0, max_file_store: 10Gi}, cluster {name: c, listen: %q, routes: [%s]}",
			i, addresses[i], token.Token, t.TempDir(), addresses[3+i], strings.Join(routes, ", ")))
	}
	for _, free := range held {
		require.NoError(t, free.Close())
	}
	return n
}

func (n *nodes) start(indices ...int) {
	for _, i := range indices {
		o := must(server.ProcessConfigFile(fileWith(n.t, []byte(n.settings[i]))))
		o.NoSigs = true
		s := must(server.NewServer(o))
		n.t.Cleanup(func() { stop(s) })
		require.NoError(n.t, start(s))
		n.running[i] = s
	}
}

func stop(s *server.Server) {
	s.Shutdown()
	s.WaitForShutdown()
}

// stopLeader stops the node that leads a stream.
func (n *nodes) stopLeader(q *Queue, stream string) {
	name := must(q.js.Stream(n.t.Context(), stream)).CachedInfo().Cluster.Leader
	stop(n.running[slices.IndexFunc(n.running[:], func(s *server.Server) bool { return s.Name() == name })])
}

func (n *nodes) dial() *Queue {
	q := must(Dial(strings.Join(n.urls, ",")+"/name", token))
	n.t.Cleanup(q.Close)
	return q
}

// again repeats a step until it works, as owners and workers do.
func again(t *testing.T, step func(context.Context) error) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		assert.NoError(c, step(ctx))
	}, 5*time.Minute, 100*time.Millisecond)
}

// replicate repeats Create and MarkEnded until all streams and the consumer have three current replicas.
func replicate(t *testing.T, q *Queue) {
	t.Helper()
	again(t, func(ctx context.Context) error {
		if err := q.Create(ctx, shortLease); err != nil {
			return err
		}
		q.MarkEnded(ctx, "earlier")
		c, err := q.js.Consumer(ctx, q.stream(tickets), consumer)
		if err != nil {
			return err
		}
		groups := []*jetstream.ClusterInfo{c.CachedInfo().Cluster}
		for _, name := range []string{q.stream(tickets), q.stream(parcels), "KV_" + endedBucket} {
			s, err := q.js.Stream(ctx, name)
			if err != nil {
				return err
			}
			groups = append(groups, s.CachedInfo().Cluster)
		}
		for i, g := range groups {
			if len(g.Replicas) != 2 || !g.Replicas[0].Current || !g.Replicas[1].Current {
				return fmt.Errorf("group %d has the followers %v", i, g.Replicas)
			}
		}
		return nil
	})
}

// requireWorking sends a ticket and a parcel of several chunks through the queue.
func requireWorking(t *testing.T, q *Queue) {
	t.Helper()
	for range 2 { // the second ticket of a key is no error
		again(t, func(ctx context.Context) error { return q.Offer(ctx, "a") })
	}
	again(t, func(ctx context.Context) error {
		ticket, err := (&Taker{Queue: q}).Take(ctx)
		if err == nil {
			assert.Equal(t, "a", ticket.Key())
			ticket.Return(0)
		}
		return err
	})
	want := strings.Repeat("x", 3*q.chunk)
	var got string
	again(t, func(ctx context.Context) error {
		p, err := q.Pack(ctx, want)
		if err != nil {
			return err
		}
		return q.Unpack(ctx, p, &got)
	})
	require.Equal(t, want, got)
}

func TestAQueueOutlivesANode(t *testing.T) {
	t.Parallel()
	n := newNodes(t)
	n.start(0, 1, 2)
	q := n.dial()
	replicate(t, q)
	n.stopLeader(q, q.stream(tickets))
	requireWorking(t, q)
	again(t, func(ctx context.Context) error {
		if !q.Ended(ctx, "earlier") {
			return jetstream.ErrKeyNotFound
		}
		return nil
	})
	next := n.dial() // an owner starts while the node is down
	again(t, func(ctx context.Context) error {
		next.Delete(ctx)
		err := next.Create(ctx, shortLease)
		assert.True(t, err == nil || next.MayPass(err), "%v", err)
		return err
	})
	requireWorking(t, next)
}

func TestAQueueBeginsWithoutItsFirstNode(t *testing.T) {
	t.Parallel()
	n := newNodes(t)
	n.start(0, 1, 2)
	replicate(t, n.dial().Beside("other"))
	for _, s := range n.running {
		stop(s)
	}
	n.start(1, 2) // they know nothing of the first node's room, and so refuse it as a replica
	q := n.dial()
	again(t, func(ctx context.Context) error { return q.Create(ctx, shortLease) })
	require.Equal(t, 1, must(q.js.Stream(t.Context(), q.stream(tickets))).CachedInfo().Config.Replicas)
	requireWorking(t, q)
}

// Earlier releases gave each stream one replica, and so does a start without a node.
func TestStreamsWithOneReplicaGetMore(t *testing.T) {
	t.Parallel()
	n := newNodes(t)
	n.start(0, 1, 2)
	q := n.dial()
	again(t, func(ctx context.Context) error {
		_, errTickets := q.js.CreateStream(ctx, jetstream.StreamConfig{
			Name: q.stream(tickets), Subjects: []string{q.subject(tickets, "*")}, Retention: jetstream.WorkQueuePolicy,
			MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew, DiscardNewPerSubject: true,
		})
		_, errConsumer := q.js.CreateConsumer(ctx, q.stream(tickets), jetstream.ConsumerConfig{
			Durable: consumer, AckPolicy: jetstream.AckExplicitPolicy, AckWait: shortLease, MaxDeliver: -1, MaxAckPending: -1, MaxWaiting: 1 << 16,
		})
		_, errEnded := q.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: endedBucket, TTL: 24 * time.Hour})
		return errors.Join(errTickets, errConsumer, errEnded)
	})
	replicate(t, q)
	n.stopLeader(q, q.stream(tickets))
	requireWorking(t, q)
}

func TestAStreamThatIsLostWithItsOnlyNodeIsMadeAnew(t *testing.T) {
	t.Parallel()
	n := newNodes(t)
	n.start(0, 1, 2)
	q := n.dial()
	again(t, func(ctx context.Context) error {
		_, err := q.js.CreateStream(ctx, jetstream.StreamConfig{Name: q.stream(parcels), Subjects: []string{q.subject(parcels, "*")}, AllowDirect: true, MaxAge: time.Hour})
		return err
	})
	n.stopLeader(q, q.stream(parcels))
	again(t, func(ctx context.Context) error { return q.Create(ctx, shortLease) })
	requireWorking(t, q)
}

func TestAListOfNodesShowsNoSecret(t *testing.T) {
	_, err := Dial("nats://u:first-secret@127.0.0.1:1/name,nats://u:second-secret@127.0.0.1:2", token)
	require.ErrorContains(t, err, "at the end")
	assert.NotContains(t, err.Error(), "-secret")
}
