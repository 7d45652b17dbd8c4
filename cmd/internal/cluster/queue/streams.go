package queue

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// replicas is the number of nodes of a cluster that have each stream. Two of three can go on without the third.
const replicas = 3

// Answers of JetStream.
const (
	// noLeader says that the nodes of a cluster have not elected a leader.
	noLeader jetstream.ErrorCode = 10008
	// noCluster says that a single server has no replicas.
	noCluster jetstream.ErrorCode = 10074
	// offline says that all nodes which have the stream are gone.
	offline jetstream.ErrorCode = 10118
)

func codeOf(err error) jetstream.ErrorCode {
	if e, ok := errors.AsType[*jetstream.APIError](err); ok {
		return e.ErrorCode
	}
	return 0
}

// MayPass reports whether an error of [Queue.Create] can come from a cluster that has just lost a node.
func (q *Queue) MayPass(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || codeOf(err) == noLeader || codeOf(err) == offline || !q.Connected()
}

// Create makes the streams of the queue, as far as they are missing. Call it again and again: it also gives them their
// replicas when a node has come back.
func (q *Queue) Create(ctx context.Context, lease time.Duration) error {
	for _, c := range []jetstream.StreamConfig{{
		Name: q.stream(tickets), Subjects: []string{q.subject(tickets, "*")}, Retention: jetstream.WorkQueuePolicy, Storage: jetstream.MemoryStorage,
		MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew, DiscardNewPerSubject: true,
	}, {
		// The age removes what a dead worker has left.
		Name: q.stream(parcels), Subjects: []string{q.subject(parcels, "*")}, MaxAge: time.Hour,
	}} {
		if err := q.keepStream(ctx, c.Name, func() error { return q.createStream(ctx, c) }); err != nil {
			return fmt.Errorf("create the stream %s, which needs a server with JetStream (nats-server -js) and room for files (max_file_store): %w", c.Name, err)
		}
	}
	// A consumer has the replicas of its stream.
	_, err := q.js.CreateOrUpdateConsumer(ctx, q.stream(tickets), jetstream.ConsumerConfig{
		Durable: consumer, AckPolicy: jetstream.AckExplicitPolicy, AckWait: lease, MaxDeliver: -1, MaxAckPending: -1, MaxWaiting: 1 << 16,
	})
	return err
}

// keepStream calls create if a stream is missing or lost, and otherwise adds the replicas that it lacks.
func (q *Queue) keepStream(ctx context.Context, name string, create func() error) error {
	stream, err := q.js.Stream(ctx, name)
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return create()
	case codeOf(err) == offline:
		// Its only node may never come back, and nothing in a queue has to survive.
		if err := q.js.DeleteStream(ctx, name); err != nil {
			return err
		}
		return create()
	case err != nil:
		return err
	}
	info := stream.CachedInfo()
	if info.Cluster != nil && info.Cluster.Name != "" && info.Config.Replicas < replicas {
		_, _ = q.js.UpdateStream(ctx, withReplicas(info.Config, replicas)) // without enough nodes it stays as it is
	}
	return nil
}

// createStream makes a stream in the best form that the server allows. The storage of c is only a wish, because the
// Helm chart of NATS allows no streams in memory by default.
func (q *Queue) createStream(ctx context.Context, c jetstream.StreamConfig) error {
	inFiles := c
	inFiles.Storage = jetstream.FileStorage
	_, err := q.js.CreateStream(ctx, withReplicas(inFiles, replicas))
	// A cluster without memory would make the stream, and then refuse its messages. A single server says so at once.
	if codeOf(err) == noCluster {
		_, err = q.js.CreateStream(ctx, withReplicas(c, 1))
	}
	if isRefusal(err) {
		_, err = q.js.CreateStream(ctx, withReplicas(inFiles, 1))
	}
	return err
}

// isRefusal reports whether the server does not take a stream in this form. A cluster that lacks a node may refuse
// replicas, and so may the limits of an account.
func isRefusal(err error) bool { return codeOf(err) != 0 && codeOf(err) != noLeader }

func withReplicas(c jetstream.StreamConfig, n int) jetstream.StreamConfig {
	c.Replicas = n
	// Direct reads are faster, but any replica answers them, also one that has not got the message yet.
	c.AllowDirect = n == 1
	return c
}

// Delete removes all tickets and parcels with their streams. What it cannot remove does no harm.
func (q *Queue) Delete(ctx context.Context) {
	for _, kind := range []string{tickets, parcels} {
		_ = q.js.DeleteStream(ctx, q.stream(kind))
	}
}
