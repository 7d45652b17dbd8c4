// Package initproc is the init process (process 1) of a sandbox. It starts commands, watches their limits, and
// reads and writes files for focus, which never opens a path of the sandbox itself. It ends when its input
// closes, and the kernel then ends all other processes of the sandbox.
//
// Under Landlock it is an ordinary process of the host. It then knows its own processes by a mark (members_linux.go),
// ends them itself, and answers the system calls that Landlock does not confine (broker_linux.go).
//
// Any program that links this package becomes the init process if its only argument is [Argument]. That happens
// in init, before the packages that take tens of milliseconds and megabytes to start. Go initialises packages
// in the order of their paths as soon as their imports are ready, so this one must keep to the few that it has.
package initproc

import (
	"io/fs"
	"time"

	"focus/internal/sandbox/internal/wire"
)

// Argument makes a program the init process. It is appended to the user's sandbox.command, so it must stay.
const Argument = "sandbox-first-process"

// LandlockArgument makes a program the init process of a sandbox without namespaces.
const LandlockArgument = "sandbox-landlock"

// The calls, with request and result. Their names and fields must stay, because the program in a container can be
// of another release than the job.
const (
	OpSetUp   = "set-up"  // Setup: Defaults
	OpStart   = "start"   // Command and its input: the id of the process
	OpWrite   = "write"   // the id, and input; no data closes the input
	OpRead    = "read"    // the id: output, or none at its end
	OpWait    = "wait"    // the id: Exit and the output
	OpBusy    = "busy"    // whether other processes live; it ends a shell that waits alone
	OpLive    = "live"    // the ids of those
	OpKill    = "kill"    // ends all other processes
	OpPut     = "put"     // File and its content
	OpGet     = "get"     // File: its content
	OpRemove  = "remove"  // a path
	OpList    = "list"    // Listing: a list of Entry
	OpMove    = "move"    // Move
	OpUsed    = "used"    // the id: the time of the command so far
	OpEnd     = "end"     // the id: kills the command and its process group
	OpListen  = "listen"  // a port: Listener
	OpAccept  = "accept"  // takes the id of a listener, and returns the id of a connection
	OpConnect = "connect" // Address: the id of a connection
	OpReceive = "receive" // the id of a connection: data, or none at its end
	OpSend    = "send"    // the id of a connection, and data
	OpAwait   = "await"   // true when a wait for a download begins, and false when it ends
	OpHangUp  = "hang-up" // the id of a listener or a connection
	OpRefusal = "refusal" // the first thing that was refused under Landlock, and that namespaces allow
)

// Errors of calls.
var (
	ErrNotExist = &wire.Error{Kind: "not-exist", Text: "no such file"}
	ErrTooLarge = &wire.Error{Kind: "too-large", Text: "the file is too large"}
)

// Setup is the first call.
type Setup struct {
	// Root is the folder that becomes the root, if the process is in namespaces of focus. Filter then
	// is the program for seccomp.
	Root   string
	Filter []byte
	// Memory and FileSize are in bytes.
	Memory, FileSize, Processes uint64
	// CPUs is the number of cores by which time is counted, and which commands see. With 0, time is counted
	// for one core, and they see all.
	CPUs float64
	// Cgroup says that the kernel limits the memory. File 3 then counts the processes that it has ended for that.
	Cgroup bool
	// Landlock is set for a process that was started with [LandlockArgument]. Filter is then the program for seccomp.
	Landlock *Landlock `json:",omitempty"`
}

// Landlock describes a sandbox without namespaces.
type Landlock struct {
	// ABI is the version of Landlock to use.
	ABI int
	// Dir is the real path of the folder to make. Commands can write only there, and it stands in for their root.
	Dir string
	// Temp is their TMPDIR. It leads to a folder in Dir, also without the help of the init process.
	Temp string
	// Shown are the paths of the host that commands find under the same name. They can read all below
	// those in Readable, and list the folders below those in Listable.
	Shown, Readable, Listable []string
	// Mark is a number that no other sandbox has.
	Mark uint64
	// OwnUser says that no other process has the user id of the sandbox.
	OwnUser bool
	// Calls has the numbers of the system calls of this architecture, by their names.
	Calls map[string]int
}

// Defaults has the variables and the folder that a container's runtime has given to the init process.
type Defaults struct {
	Env []string
	Dir string
}

// Listener is a socket on the loopback interface of the sandbox.
type Listener struct{ ID, Port int }

// Address is a port on the loopback interface of the sandbox.
type Address struct {
	IP   [4]byte
	Port int
}

// Command is a program to start.
type Command struct {
	Args, Env []string
	Dir       string
	UID, GID  uint32
	Groups    []uint32
	// User stands for the three in a rented sandbox, which has no init process. Default: the user of the sandbox.
	User string `json:"-"`
	// Time limits how long it would take on an idle machine with [Setup].CPUs cores.
	Time time.Duration
	// FirstCore is the index of the first of its cores, among those that the init process may use.
	FirstCore int
	// Output is how many bytes of the output are kept: half from its start, and half from its end.
	Output int
	// Interactive keeps the input open, and the standard output for OpRead. Only the errors are then kept.
	Interactive bool
	// Quiet drops the standard error.
	Quiet bool
	// Shell starts it in a session of its own, with a socket as its input. In place of ending, it may write an exit
	// code there. It then gets the input of the next command with Shell, if that has the same user and variables.
	Shell bool
}

// ImageUser is the [Command].User that stands for the USER of the image.
const ImageUser = "(image)"

// Limit names a limit that has ended a command.
type Limit string

// The limits.
const (
	LimitTime      Limit = "time"
	LimitMemory    Limit = "memory"
	LimitDisk      Limit = "disk"
	LimitProcesses Limit = "processes"
)

// Exit says how a command ended.
type Exit struct {
	// Code is 128 plus the number of the signal, if one has ended it.
	Code int
	// Limit is empty unless the command was ended for one.
	Limit Limit
	// Omitted counts the bytes that are missing in the middle of the output.
	Omitted int64
	// CPU is the CPU time of the command and of the children that it has waited for.
	CPU time.Duration
	// Time is what counts for [Command].Time, in steps of a tenth of a second.
	Time time.Duration
}

// File is a path in the sandbox.
type File struct {
	Path string
	// Mode is an fs.FileMode: of a file, a folder, or a symbolic link whose content is its target.
	Mode uint32
	// Append adds to the file in place of replacing it.
	Append bool
	// Offset and Max choose what OpGet reads. With Whole, a file that goes on after that is too large.
	Offset, Max int64
	Whole       bool
}

// MaxRecent is the size of the largest file that counts as recent, and so is read. A sparse file can have any size.
const MaxRecent = 256 << 20

// Listing says what OpList returns.
type Listing struct {
	Patterns []Pattern
	Paths    []string
	// Since is a time in nanoseconds of Unix, from which files are recent.
	Since int64
}

// Pattern chooses paths.
type Pattern struct {
	// Glob is an absolute pattern of path.Match.
	Glob string
	// Program chooses only what a search of the PATH could find: a link, or a file that can be run.
	Program bool `json:",omitempty"`
}

// Entry is a file, a folder or a link.
type Entry struct {
	Path string
	// Pattern is the index of the first pattern that has matched it, or a folder above it.
	Pattern int
	Mode    fs.FileMode
	// Recent says that it is a file which was written since [Listing].Since.
	Recent bool `json:",omitempty"`
	// Content is the text of a link. Two files have the same one only if their bytes are the same.
	Content string `json:",omitempty"`
	// Target is the absolute path that a link names.
	Target string `json:",omitempty"`
}

// Move is a path, and its new name.
type Move struct{ From, To string }
