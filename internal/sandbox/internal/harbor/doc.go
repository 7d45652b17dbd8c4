// Package harbor rents sandboxes through the environments of the user's installed Harbor, such as Daytona.
//
// One Python process, the bridge, calls Harbor's factory and the methods of its environments. A [Sandbox] answers
// the calls of package initproc with scripts of bash that it sends through exec, so no program of focus runs there.
// The comments describe Harbor 0.32.0.
//
//  1. A script runs at most once, however often it is sent. It runs apart from its exec, and leaves its answer in
//     a file. So an exec can always be repeated, and none lasts longer than about 20 seconds.
//  2. An answer is marked with the id of its request. The exit code of an exec is never read, and the exit code of a command
//     is part of the answer.
//  3. Time is measured in the sandbox, so the latency of the provider never counts.
//  4. After a failure, the provider is taken to be down until another sandbox shows that it works. While it is down
//     or limits its rate, one caller at a time asks it.
//  5. A sandbox that does not answer while others do is [ErrLost]. That is never a reward, also if a command such
//     as `rm /bin/bash` was the cause, because nothing can prove that.
//  6. Each sandbox is recorded in a file before it is made. The bridge ends all of its own when its input closes, and
//     at its start the sandboxes of bridges that were killed. It names each one that it cannot end.
//
// It does not protect its files in /.focus from a model that is root and aims at them.
//
//	provider, err := harbor.Open(ctx, harbor.Config{Type: "daytona"}, harbor.Place{Records: records, Scratch: scratch})
//	defer provider.Close()
//	box, err := provider.Start(ctx, harbor.Spec{Definition: provider.Default()})
//	defer box.Close()
//	_, err = box.Call(ctx, initproc.OpRemove, "/tmp/a", nil, nil)
package harbor
