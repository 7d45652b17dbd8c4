// Package rundir reads and writes the folder of a run: its lock, run.json, metrics.jsonl, the log of
// replies and the rows. A run can be continued after a kill between any two of its writes.
//
// # One writer
//
// [Lock] refuses a second process, but the locks of some file systems do not reach across hosts. So the writer also
// has a [Claim]: a private folder in the run. A process that starts deletes all such folders of others before it reads
// the run, so the newest process wins.
//
//  1. Shards, the manifest and the small files, such as training.json, are written in the private folder and renamed
//     from there. A file is deleted by a rename into it. The check of the claim and the change are thus one call to the
//     file system, and a process that was suspended cannot come between them.
//  2. A file of the log of replies is made by a path through the private folder. An older process can still append
//     to the file that it has open, which no other process writes. Such a path also takes the place of rule 1 in a
//     folder of the run that is on another disk.
//  3. The job calls [Claim.Check] once a second, and before what is no rename: a line of a log, each request
//     of an update of the weights, and the end of the queue.
//
// What remains is a process that stands still just after such a check:
//
//   - It can add lines to the logs of text, or shorten one. Readers skip a step of an earlier life.
//   - It can send each server one request of an update. A pause or a new label stops the newer process from using that
//     server. A load could go unseen, because servers offer no load on a condition. Nor can focus stop a trainer that
//     moves weights itself, in a pause that began before.
//   - It can empty the queue, which is filled again, or send the workers home.
//
// A file system that caches names, as NFS does, can delay the end of a claim for rule 2. A process that has claimed a
// run may still be refused, for example because its model differs. Then both have stopped, and the run can be resumed.
package rundir
