package queue

import (
	"context"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"focus/rollout"
)

// endedBucket has the runs of all queues that were completed in the last day.
const endedBucket = "focus-ended"

// MarkEnded notes that a run is complete, for workers that are away now. If it fails, they wait in vain.
func (q *Queue) MarkEnded(ctx context.Context, run string) {
	// Another run may make the bucket at the same moment, so an error here decides nothing.
	_ = q.keepStream(ctx, "KV_"+endedBucket, func() error {
		c := jetstream.KeyValueConfig{Bucket: endedBucket, TTL: 24 * time.Hour, Replicas: replicas}
		_, err := q.js.CreateKeyValue(ctx, c)
		if isRefusal(err) {
			c.Replicas = 1
			_, err = q.js.CreateKeyValue(ctx, c)
		}
		return err
	})
	if kv, err := q.js.KeyValue(ctx, endedBucket); err == nil {
		_, _ = kv.PutString(ctx, rollout.DeriveID(run), q.name)
	}
}

// Ended reports whether a run is known to be complete.
func (q *Queue) Ended(ctx context.Context, run string) bool {
	ctx, cancel := withRequestTimeout(ctx)
	defer cancel()
	kv, err := q.js.KeyValue(ctx, endedBucket)
	if err == nil {
		_, err = kv.Get(ctx, rollout.DeriveID(run))
	}
	return err == nil
}
