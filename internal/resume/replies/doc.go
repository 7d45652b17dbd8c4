// Package replies is the log of a run's replies. A job that is played again asks the same
// things in the same way, so the log can answer what was answered before: after a kill, in a
// retry, and in a new run that reuses an old one. A run that is killed and resumed has more
// than one life: each life is one process.
//
//  1. The log is a cache. A reply that is missing or damaged is asked for again. A damaged
//     reply is never returned.
//  2. A reply belongs to its request: the ids and pictures of the prompt and all sampling parameters, the
//     seed included. Each request of a job has its own seed. With [Log].OtherLimits, the reply of another run may have
//     had another limit of tokens. It is then cut, or continued with a new seed.
//  3. Each life writes its own file and changes no other. FORMAT.md describes the
//     files. With [Log].RotateBytes it writes several, and keeps only those of unfinished tasks.
//  4. The memory that a log needs grows with the number of replies of unfinished tasks. It
//     does not grow with their length.
//  5. A process that is killed loses about the last half second of the log, but no reply of a
//     finished task.
//  6. Replies that were under way when a life ended are counted when they are asked for again.
//  7. [Answers] is the one log of what environments, sandboxes, programs and judges have answered. The
//     engine passes it as an argument. The [Steps] of an environment with the ability PlayOnce are one
//     entry of it, which is written when a rollout has ended. A rollout takes all its answers from the log, or none.
//     A branch takes them only if they continued that play of its parent which the log has.
//  8. After an error in writing, [Log.Failed] is closed and nothing more is written.
//  9. A picture is in the store of the run before a request has it or an entry names it. Its bytes then leave the
//     memory. An entry whose pictures are lost counts as missing.
//  10. [Resume] reads no entry before its [Bookmark], so its work does not grow with the finished tasks.
//
// A job opens the log and asks it before the policy:
//
//	log, err := replies.Open(filepath.Join(run, "replies"), header)
//	if err != nil {
//		return err
//	}
//	defer log.Close()
//	reply, full, err := log.Generate(ctx, task, prompt, sampling, nil, askThePolicy)
//	…
//	log.Finish(task.ID) // the tree of the task is written, so nobody asks again
//
// The package does not know what a tree is, and does not decide whether an old
// log fits the run: [Log.Differences] says what is different.
package replies
