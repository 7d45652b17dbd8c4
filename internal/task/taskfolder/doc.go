// Package taskfolder turns the task folders of Harbor and Terminal-Bench into rows, and rows back into files.
// A folder can lie on a disk, or in a tar archive.
//
// Invariants:
//
//  1. A row holds its whole folder, in the column [Column]. So whoever gets the task gets its files, an edit
//     during a job does not reach it, and any edit changes the fingerprint of the tasks.
//  2. The same files give the same row. Times and owners are left out.
//  3. A symbolic link in a folder stays a link. The only ones that are followed are those from a snapshot in the
//     cache of huggingface_hub to its downloads.
//  4. The row is the only copy of the contents in memory. They are encoded and decoded in pieces.
//
// Package env/terminal/internal/termtask says what the files mean.
package taskfolder
