// Package snapshot saves a folder that the model has written, and makes it again.
//
// A snapshot is a folder with a manifest and packs of file contents.
//
//  1. It keeps owners, modes, times, extended attributes, hard links, holes, FIFOs, sockets and the
//     whiteouts of an overlay. A restored file has a new inode number and a new ctime.
//  2. It stores only the blocks that differ from the snapshot before, and has hard links to the older
//     packs that it needs. So snapshots can be deleted in any order.
//  3. It reads only files that may have changed. A file is known to be unchanged if its inode and ctime are
//     the same, the clock of the file system had moved on when it was last read, and no process could have
//     had it mapped then.
//  4. It never follows a symbolic link, also while processes change the folder.
//  5. Nothing is synced to disk, so a snapshot is refused after a reboot.
package snapshot

import "focus/internal/sandbox/internal/wire"

// Errors that the caller decides by.
var (
	// ErrTooLarge says that the folder has too many bytes or too long a path, which is the model's doing.
	ErrTooLarge = &wire.Error{Kind: "disk", Text: "the files exceed the limit"}
	// ErrLost says that a snapshot is missing or cannot be trusted.
	ErrLost = &wire.Error{Kind: "lost", Text: "the snapshot is lost"}
)

// Change is a path that differs from the snapshot before.
type Change struct {
	Path    string
	Deleted bool `json:",omitempty"`
	// Patch is its diff, or else Missing says why it has none. Both are empty unless diffs were asked for.
	Patch, Missing string `json:",omitempty"`
}

// Diffs asks for the diffs of changes.
type Diffs struct {
	// Bytes is the most bytes of all of them.
	Bytes int
	// Skip has the files and folders that get none.
	Skip []string
}
