package replies

import (
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/turn/picture"
	"focus/rollout"
)

const (
	// flushEvery is how often new entries are written to the file.
	flushEvery = 500 * time.Millisecond
	// flushBytes are written at once.
	flushBytes = 256 << 10
)

// Log answers requests of this life from the entries of this life and of earlier ones. It is
// safe for concurrent use.
type Log struct {
	// Create makes the file of this life. Default: os.Create. Tests of full disks replace it
	// before the first entry.
	Create func(path string) (io.WriteCloser, error)
	// Remove deletes a file of this life. Default: os.Remove.
	Remove func(path string) error
	// SameEnv says that the other runs have the same environment as this one, so the log also
	// answers from their steps.
	SameEnv bool
	// SameMethods lets the log also answer from the decisions and the values of the other runs.
	SameMethods bool
	// OtherLimits lets the log also answer from replies that the other runs have sampled under another limit of tokens.
	// It has the limits that those runs may have had. The log also tries the window, and every limit up to 4,096.
	OtherLimits []int
	// RotateBytes is for a log that no later life reads. A file ends at this size, and is deleted when
	// all its tasks are finished. Default 0: one file, which stays.
	RotateBytes int64
	// Exported lets [Log.Finish] keep the entries that were used, for [Log.Export], until [Log.Forget].
	Exported bool

	// dir is the folder of the files. A log from [InMemory] has none, and keeps all entries in buf.
	dir         string
	inMemory    bool
	header      Header
	lost        []Loss
	differences []Difference
	// pictures are those of this run, and otherPictures those of the reused runs.
	pictures      *picture.Store
	otherPictures []*picture.Store

	replayed, reused, asked atomic.Int64

	failed chan struct{}
	done   chan struct{}
	wg     sync.WaitGroup

	mu sync.Mutex
	// files are open for reading. A deleted one is nil.
	files []*os.File
	// earlierFiles are the paths of the files that earlier lives have made.
	earlierFiles []string
	// own is the file of this life, which is read as files[ownAt]. It is nil before the
	// first entry.
	own   io.WriteCloser
	ownAt int
	// next is the number of the file that this life makes next.
	next int
	// written is the size of own. The bytes after it are in buf.
	written int64
	buf     []byte
	// index has the entries of each task that is not finished.
	index  map[uint64]map[uint64]place
	unused int64
	// sent are the requests since the last flush. resent counts those that were sent again.
	sent   []*request
	resent int64
	err    error
	closed bool
	// ends has the functions of [Answers.AtEnd].
	ends map[rollout.TaskID][]func()
	// unsettled is nil unless the log comes from [Resume].
	unsettled *unsettled
}

// place says where an entry is.
type place struct {
	offset int64
	size   int32
	file   int16
	kind   kind
	origin origin
}

// answers reports whether the entry answers a generate request.
func (p place) answers() bool { return p.kind == kindReply || p.kind == kindFull }

// ofOtherEnv reports whether the entry is an answer of another run's environment.
func (p place) ofOtherEnv() bool {
	return p.origin == another && (p.kind == kindSteps || p.kind == kindAnswer)
}

// origin says who wrote an entry.
type origin byte

const (
	// ours: it was written or used by this life.
	ours origin = iota
	// earlier: it is from an earlier life, and nobody asked for it yet.
	earlier
	// another: it is from another run, and nobody asked for it yet.
	another
)

// Counts says where the replies of this life came from.
type Counts struct {
	// Replayed replies came from the log, Asked ones from the policy.
	Replayed int64 `json:"replayed"`
	Asked    int64 `json:"asked"`
	// Reused replies are those of Replayed that came from another run.
	Reused int64 `json:"reused"`
	// Unused counts replies of earlier lives that no rollout of a finished task asked for.
	Unused int64 `json:"unused"`
	// Resent counts requests that had no reply when the run was stopped or killed, and were sent
	// again. It covers the whole run.
	Resent int64 `json:"resent"`
}

// Open opens the log in dir. The folder is made with the first entry. The log also answers
// from the folders of other runs, and copies what is used of them. The pictures of each log lie beside its folder.
func Open(dir string, h Header, others ...string) (*Log, error) {
	return openLog(dir, h, nil, earlier, others)
}

// OpenForOtherCode is [Open] for a life whose code may not be that of the earlier ones. Their entries count as those of
// another run, so the log gives their replies, but not what their environments and methods have answered.
func OpenForOtherCode(dir string, h Header, others ...string) (*Log, error) {
	return openLog(dir, h, nil, another, others)
}

// InMemory returns a log that writes no file, and leaves pictures where they are. It serves the retries of one task, and
// frees no entry while it is in use.
func InMemory() *Log {
	return &Log{inMemory: true, failed: make(chan struct{}), done: make(chan struct{}), index: map[uint64]map[uint64]place{}}
}

// Resume is [Open] for a run that stores [Log.Bookmark] with its groups. It reads the log in dir from the last stored
// bookmark on.
func Resume(dir string, h Header, from Bookmark, others ...string) (*Log, error) {
	return openLog(dir, h, &unsettled{from: from, numbers: map[int16]int{}, first: map[uint64]Bookmark{}}, earlier, others)
}

// openLog opens a log. own is the origin that the entries in dir get.
func openLog(dir string, h Header, u *unsettled, own origin, others []string) (*Log, error) {
	l := &Log{
		Create: func(path string) (io.WriteCloser, error) { return os.Create(path) },
		Remove: os.Remove,
		dir:    dir, header: h, failed: make(chan struct{}), done: make(chan struct{}), index: map[uint64]map[uint64]place{},
	}
	l.pictures = storeBeside(dir)
	for _, other := range others {
		l.otherPictures = append(l.otherPictures, storeBeside(other))
		if _, err := l.load(other, another, Bookmark{}); err != nil {
			return nil, errors.Join(err, l.Close())
		}
	}
	var from Bookmark
	if u != nil {
		from = u.from
	}
	l.unsettled = u
	l.resent += from.Resent
	var err error
	if l.next, err = l.load(dir, own, from); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	// If somebody has deleted the log, a new file must not get a place before the bookmark.
	for (Bookmark{File: l.next}).isBefore(from) {
		l.next = max(l.next+1, from.File)
	}
	return l, nil
}

// Lost says which parts of the files cannot be read.
func (l *Log) Lost() []Loss { return slices.Clone(l.lost) }

// Differences says how the policy differs from that of the old files. Their replies are used
// anyway, so a job that does not want them must not use the log.
func (l *Log) Differences() []Difference { return slices.Clone(l.differences) }

// Counts says where the replies of this life came from until now.
func (l *Log) Counts() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Counts{Replayed: l.replayed.Load(), Asked: l.asked.Load(), Reused: l.reused.Load(), Unused: l.unused, Resent: l.resent}
}

// Forget drops the entries of a task that is not played again.
func (l *Log) Forget(task rollout.TaskID) {
	defer l.end(task)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.index, taskHash(string(task)))
}

// Finish drops the entries of a task that was played in this life, and counts the unused ones. All
// replies of the task are in the file before it returns, so a run never has rows without their replies.
func (l *Log) Finish(task rollout.TaskID) {
	defer l.end(task)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
	for _, p := range l.index[taskHash(string(task))] {
		if p.origin != ours && p.answers() {
			l.unused++
		}
	}
	if l.Exported {
		maps.DeleteFunc(l.index[taskHash(string(task))], func(_ uint64, p place) bool { return p.origin != ours })
	} else {
		delete(l.index, taskHash(string(task)))
	}
	if l.RotateBytes > 0 && l.written >= l.RotateBytes && l.ready() {
		if err := l.rotate(); err != nil {
			l.fail(err)
		}
	}
}

// Failed is closed after an error in writing the log. [Log.Err] then returns it.
func (l *Log) Failed() <-chan struct{} { return l.failed }

// Err returns the first error in writing the log.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// put adds an entry to the index.
func (l *Log) put(n name, p place) {
	of := l.index[n.task]
	if of == nil {
		of = map[uint64]place{}
		l.index[n.task] = of
	}
	if old, ok := of[n.request]; ok && old.kind == kindSent && old.file != p.file {
		l.resent++
		l.unsettled.noteResent(old, p)
	}
	// [Log.send] keeps the place for a request of this life, whose entry can come after its task has ended.
	if p.kind != kindSent || p.origin != ours {
		l.unsettled.keep(n.task, p)
	}
	of[n.request] = p
}
