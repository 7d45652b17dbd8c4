package job

import (
	"fmt"
	"math"
	"syscall"
	"time"

	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

const (
	// A rate that was measured for some time is trusted for reachOfRate times as long. From steadyAfter on it is
	// trusted without such a bound.
	reachOfRate = 100
	steadyAfter = 5 * time.Minute
	// longestTraining stands for the end of a job that has no known end.
	longestTraining = 30 * 24 * time.Hour
)

// diskForecast has what is needed to say when a disk is full. It counts only what this process has written: the free
// space also jumps with each checkpoint of a trainer, which gives no rate.
type diskForecast struct {
	rundir.Growth
	elapsed time.Duration
	free    int64
	// groupsLeft is 0 if the end of the job is not known.
	groupsLeft int
}

// fullIn returns when the disk is full. fills is false if the job ends or reaches output.max_mib before that, or if it
// is too early to say.
func (f diskForecast) fullIn() (in time.Duration, fills bool) {
	if f.Groups == 0 || f.Bytes <= 0 || f.elapsed <= 0 {
		return 0, false
	}
	rate := float64(f.Bytes) / f.elapsed.Seconds()
	needed := rate * longestTraining.Seconds()
	if f.groupsLeft > 0 {
		needed = min(needed, float64(f.Bytes)/float64(f.Groups)*float64(f.groupsLeft))
	}
	if min(needed, float64(f.Room)) <= float64(f.free) {
		return 0, false
	}
	in = time.Duration(float64(f.free) / rate * float64(time.Second))
	return in, f.elapsed >= steadyAfter || in <= reachOfRate*f.elapsed
}

// warnOfDisk warns if the run will fill its disk at the present rate.
func (r *running) warnOfDisk(p rundir.Progress) {
	free, known := r.live.store.freeBytes(r.Out)
	f := diskForecast{Growth: r.files.Growth(), elapsed: time.Since(r.started), free: free}
	f.Bytes += r.log.Added()
	f.groupsLeft = max(0, p.Tasks-p.Skipped-p.Rested-f.EarlierGroups-f.Groups)
	// A training can play more groups than the job has tasks: those of the trainer, and those that come again.
	isDone := f.groupsLeft == 0 && !r.live.Plan.Driven()
	in, fills := f.fullIn()
	if !known || isDone || !fills {
		return
	}
	cure := "Make room on that disk"
	switch {
	case f.Room < math.MaxInt64:
		cure = "Lower output.max_mib"
	case r.live.Plan.Driven():
		cure = "Set output.max_mib, which deletes the oldest rollouts"
	}
	perHour := float64(f.Bytes) / f.elapsed.Hours()
	r.live.Plan.Warnings.Warn(notice.DiskFills, fmt.Sprintf("at the present rate, the disk of %s is full in %s: it has %.3g GB free, and the run grows by %.3g GB an hour. %s; see `focus help disk-fills`",
		r.Out, roughly(in), float64(free)/1e9, perHour/1e9, r.live.Plan.worded(cure)))
}

func roughly(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return "less than 2 minutes"
	case d < 2*time.Hour:
		return fmt.Sprintf("about %.0f minutes", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("about %.0f hours", d.Hours())
	}
	return fmt.Sprintf("about %.0f days", d.Hours()/24)
}

// freeBytes returns the room on the disk of a folder. known is false for a file system that reports no size, as some
// mounts of buckets do.
func (st *runStore) freeBytes(dir string) (free int64, known bool) {
	if disk, ok := st.disk.(interface{ Free() int64 }); ok {
		return disk.Free(), true
	}
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil || disk.Blocks == 0 {
		return 0, false
	}
	return int64(min(float64(disk.Bavail)*float64(disk.Bsize), 1<<62)), true
}
