package job

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/policy/scripted"
	"focus/rollout"
)

// slowDisk is the disk of a job, on which a sync of a folder takes time.
type slowDisk struct {
	live  *Live
	takes time.Duration
}

func (d slowDisk) MkdirAll(dir string) error                { return d.live.Claim.MkdirAll(dir) }
func (d slowDisk) Create(path string) (dataset.File, error) { return d.live.Claim.Create(path) }
func (d slowDisk) Rename(from, to string) error             { return d.live.Claim.Rename(from, to) }
func (d slowDisk) Remove(path string) error                 { return d.live.Claim.Remove(path) }

func (d slowDisk) SyncDir(string) error {
	time.Sleep(d.takes)
	return nil
}

func TestTheSummaryNamesADiskOnlyIfItHoldsUpTheJob(t *testing.T) {
	for name, c := range map[string]struct {
		sync, reply time.Duration
		by          string
	}{
		"a quick disk":                    {0, time.Second, "servers"},
		"a slow disk":                     {10 * time.Second, time.Second, "disk"},
		"a slow disk, and slower replies": {10 * time.Second, time.Minute, "servers"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := registry(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
					time.Sleep(c.reply)
					return guess(ctx, call)
				})
				l := opened(t, r, job, "tasks.count=60", "run.concurrency=4")
				l.starved = func() bool { return false }
				l.store.disk = slowDisk{live: l, takes: c.sync}
				sum, err := l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
				require.NoError(t, err)
				assert.Equal(t, c.by, sum.Bound.By, sum.Bound)
			})
		})
	}
}
