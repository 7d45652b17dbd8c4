package rundir

// Growth says how a run has grown in this process.
type Growth struct {
	// Bytes is what its Groups have added, with their images and large values.
	Bytes  int64
	Groups int
	// EarlierGroups counts the groups of earlier processes.
	EarlierGroups int
	// Room is what the run may still grow before its limit deletes as much as is added. Without a limit it is
	// [math.MaxInt64].
	Room int64
}

// Growth may be called while another goroutine writes.
func (f *Files) Growth() Growth { return *f.growth.Load() }

func (f *Files) noteGrowth(earlierGroups int) {
	f.growth.Store(&Growth{Bytes: f.Rows.Added(), Groups: f.Counts.Groups - earlierGroups, EarlierGroups: earlierGroups, Room: f.Rows.Room()})
}
