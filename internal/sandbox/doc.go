// Package sandbox runs what a model writes, apart from the host, in files that can branch.
//
// A [Host] makes the sandboxes of a job, with Linux namespaces and an overlay, or with a command such as
// podman. In both, focus's own program is the init process (process 1) of each sandbox, and is all that the
// host talks to. With namespaces, one supervisor process starts all sandboxes of the job and handles their files.
//
// With [Config].Harbor they are rented. Package harbor then answers in place of the init process, and its invariants
// replace those below, apart from 1 and 6.
//
// Where no namespaces can be made, [NewForCode] confines processes of the host with Landlock, seccomp and, for root,
// a user id for each sandbox. Such a sandbox has no image, snapshots, shell or loopback. Its init process is a child of
// the job, and redirects the paths that are not shown, such as /tmp, into the sandbox's folder. [Box.Refusal] says
// what it could not give.
//
//  1. A command never runs on the bare host. If no sandbox can be made, [New] fails and says why.
//  2. A sandbox has no network but its own loopback, no variable of the host, and no file of it but the
//     system folders and [Spec].ReadOnlyMounts, read-only. It shares the kernel, behind a seccomp filter.
//     While a [Link] is open, a port of that loopback leads to the cache of downloads.
//  3. A sandbox that is opened from a [Snapshot] has the files, and the state of [Box.Shell],
//     that the original had. Only inode numbers and ctimes differ. Processes are in no snapshot.
//  4. A snapshot stores only what changed since the one before, and outlives a kill of the job, but no reboot.
//  5. The time of a command is the CPU time of its sandbox, divided by the threads that want a CPU at once (at most
//     [Limits].CPUs), plus the time in which none does. So the load of the host never stops a command sooner.
//     For a command of [Box.Start], idle time counts only during a read or a write, and after its input is closed.
//     It does not count while a [Link] sends an answer, or fetches it from a site that is not silent.
//  6. What the model can cause is a [Result] or [ErrEnded]. Any other error is the infrastructure's, or,
//     from [Box.Start] and the calls for files, an [ErrRefused] for which the caller decides who is to blame.
//  7. When the job's process ends, however it does, so does every process and mount of its namespaces. The
//     next [New] in the same folder removes their files.
//  8. A cgroup limits memory and processes where the job can have one, and otherwise the init process measures them.
//     The disk is measured after each command and a few times a second.
//  9. If this machine runs out of memory, disk or processes while a process of a sandbox lives, the sandbox ends, and
//     its calls return a [blame.Shortage] in place of a result. [Host.Problems] says where that cannot be seen.
//
// A command, a fork, and a command there:
//
//	host, err := sandbox.New(ctx, sandbox.Config{Dir: dir})
//	defer host.Close()
//	box, err := host.Open(ctx, sandbox.Spec{})
//	result, err := box.Shell(ctx, "cd /tmp && echo 1 > a", time.Minute, 0)
//	saved, err := box.Snapshot(ctx)
//	fork, err := host.Open(ctx, sandbox.Spec{From: saved.Name})
//	result, err = fork.Shell(ctx, "cat a", time.Minute, 0)
package sandbox
