package images

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
)

func TestImagesWaitTogether(t *testing.T) {
	const limit = 10 * time.Minute
	for _, c := range []struct {
		name              string
		lasts, retryAfter time.Duration
		// most is the number of requests that the registry may get during its outage.
		most int
	}{
		{"for Retry-After", 2 * time.Minute, 2 * time.Minute, 1},
		{"with a backoff", 2 * time.Minute, 0, 10},
		{"until the limit", time.Hour, time.Hour, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: limit})
				began := time.Now()
				var o outage
				refused := make(chan struct{}, 10_000)
				get := func(ctx context.Context) {
					err := o.await(ctx, func() error {
						if time.Since(began) >= c.lasts {
							return nil
						}
						refused <- struct{}{}
						return gone("example.test", errors.New("status 429"), c.retryAfter)
					})
					assert.Equal(t, c.lasts > limit, errors.Is(err, blame.ErrStillGone), err)
					assert.Equal(t, c.lasts > limit, err != nil, err)
				}
				var group sync.WaitGroup
				for range 50 {
					group.Go(func() { get(ctx) })
					synctest.Wait()
				}
				group.Wait()
				get(ctx) // nobody waits a second time
				require.LessOrEqual(t, len(refused), c.most)
				require.Less(t, time.Since(began), min(c.lasts, limit)+70*time.Second)
			})
		})
	}
}

func TestOutagesInTheErrorsOfPrograms(t *testing.T) {
	const buildah = "Error: creating build container: initializing source docker://"
	for _, c := range []struct{ name, text, registry string }{
		{"a limit", buildah + "python:3.12: reading manifest 3.12 in docker.io/library/python: toomanyrequests: slow down", "docker.io"},
		{"a failure", buildah + "example.test:5000/a:latest: reading manifest latest in example.test:5000/a: received unexpected HTTP status: 503 Service Unavailable", "example.test:5000"},
		{"no connection", buildah + `example.test/a:latest: pinging container registry example.test: Get "https://example.test/v2/": dial tcp: connect: connection refused`, "example.test"},
		{"BuildKit", "ERROR: failed to solve: a: failed to resolve source metadata for example.test/a:latest: 429 Too Many Requests", "example.test"},
		{"an unknown image", buildah + "example.test/a:503: reading manifest 503 in example.test/a: manifest unknown", ""},
		{"a local image that is missing", buildah + "localhost/a:latest: pinging container registry localhost: connection refused", ""},
		{"a step that fails", "STEP 2/2: RUN curl a\ncurl: 429 Too Many Requests, connection refused\nError: building at STEP \"RUN curl a\": exit status 22", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := OfProgram(errors.New(c.text))
			if c.registry == "" {
				require.NoError(t, err)
				return
			}
			require.Equal(t, blame.Gone, blame.Of(err))
			require.ErrorContains(t, err, "`docker login "+c.registry+"`")
		})
	}
}
