// Package supervisor is the process that makes the sandboxes of one job. It is root in a user namespace that
// has all their ids, so no owner or mode of a file stops it, and it is process 1 of a PID namespace above
// theirs. It ends when its input closes, and the kernel then ends every process and mount of the job.
//
// Like package initproc, it takes over any program that links it, by an argument.
package supervisor

import (
	"focus/internal/sandbox/internal/cgroup"
	"focus/internal/sandbox/internal/snapshot"
	"focus/internal/sandbox/internal/wire"
)

// argument makes a program the supervisor. Only the same program starts it, so both ends are of one build.
const argument = "sandbox-supervisor"

// AllIDs is the number of ids that images expect.
const AllIDs = 65536

// The calls, with request and result.
const (
	opSetUp     = "set-up"     // setup
	opOpen      = "open"       // Box; its stream has come over the socket
	opCheck     = "check"      // the id of a box
	opSave      = "save"       // Save: []Change
	opDiff      = "diff"       // Compare: []Change
	opSums      = "sums"       // the id of a box: as data, a hash, a blank, a path and a zero byte for each change
	opStop      = "stop"       // the id of a box: Stopped
	opRemoveAll = "remove-all" // a folder to remove
	opUnpack    = "unpack"     // layer; its stream has come over the socket
)

type setup struct {
	// Dir is the supervisor's own folder, and IDs the number of users and groups that a sandbox has.
	Dir     string
	IDs     int
	Cgroups cgroup.Group
	Scratch Scratch
}

// Scratch is where running sandboxes keep their files. It ends with the supervisor. Images and snapshots are never there.
type Scratch struct {
	Kind ScratchKind
	// Dir is the folder as the supervisor sees it.
	Dir string
	// Bytes is its size, unless it is [InFolder].
	Bytes int64
}

// ScratchKind names what holds the files of a [Scratch].
type ScratchKind string

// The kinds of [Scratch]. All but the first are for a supervisor whose folder is on an overlay.
const (
	InFolder     ScratchKind = "the folder"
	InSparseFile ScratchKind = "a sparse file"
	InMemory     ScratchKind = "memory"
)

// Outcome is [Works], the text of an error, or empty for a step that could not be tried.
type Outcome string

// Works is the outcome of a step without an error.
const Works Outcome = "works"

// Failed reports whether the step was tried, and has failed.
func (o Outcome) Failed() bool { return o != "" && o != Works }

// Probes has what [Probe] has found.
type Probes struct {
	// Folder is about the extended attributes of the folder. All that follows UserNamespace is tried in one.
	Folder, UserNamespace, Namespaces, Mount, Proc, Overlay Outcome
	// OnOverlay says that the folder is on an overlay, and BelowProc has the mounts that hide parts of /proc.
	OnOverlay bool
	BelowProc []string
}

// layer asks to unpack a tar archive into a new folder, in the form of an overlay.
type layer struct {
	ID  uint64
	Dir string
}

// Box describes the files of a sandbox.
type Box struct {
	ID uint64
	// Layers are folders of an image in the form of an overlay, the lowest first. Without any, the
	// sandbox has the system folders of the host.
	Layers []string
	// ReadOnlyMounts has further paths of the host that the sandbox can read, sorted.
	ReadOnlyMounts []string
	// Folders are made if the image lacks them.
	Folders []string
	// From is the folder of a snapshot, or empty.
	From string
	// Disk is the most bytes that it may write. Memory and Processes are for its cgroup.
	Disk, Memory, Processes int64
	// FewThreads says that sandboxes can take all threads that the host allows.
	FewThreads bool
}

// Save asks for a snapshot in a new folder. InUse says that processes live.
type Save struct {
	ID    uint64
	Dir   string
	InUse bool
	// Diffs is nil if the changes need none.
	Diffs *Diffs
}

// Compare asks for the changes since the last snapshot, without a new one.
type Compare struct {
	ID    uint64
	Diffs Diffs
}

// Diffs asks for the diffs of changes.
type Diffs = snapshot.Diffs

// Change is a path that differs from the snapshot before.
type Change = snapshot.Change

// Stopped says how the init process ended.
type Stopped struct {
	// Killed says that it got SIGKILL, and not for the memory of its cgroup. No process in the sandbox can send it that.
	Killed bool
}

// Errors of calls.
var (
	ErrTooLarge = snapshot.ErrTooLarge
	ErrLost     = snapshot.ErrLost
	ErrTooMany  = &wire.Error{Kind: "many", Text: "too many files have changed"}
	ErrDiskLost = &wire.Error{Kind: "disk-lost", Text: "the container's disk was full, and files of sandboxes are lost"}
	ErrClosed   = &wire.Error{Kind: "closed", Text: "the sandbox is closed"}
)

// Root is the folder that the init process must make its root.
const Root = "root"
