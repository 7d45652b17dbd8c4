// Package notice is the one channel for warnings.
//
//  1. Each warning has a [Code]. Only the catalogue in this package makes one, together with its cause and
//     cure. The name of a code never changes, because job files and scripts have it.
//  2. A [Channel] passes a warning on once for each code and subject. So whoever warns keeps no flag of its own.
//  3. The [Rules] of a job drop the warnings of a code, or make the first one an error. A code whose cause
//     makes rows wrong is an error unless the rules name it: see [Entry.Stops].
//  4. A channel is an argument or a field. A public configuration has it as Warnings, beside the writer Notice
//     for progress. Without a job that writer gets the warnings too: see [Channel.Or].
//  5. A warning with counts that still grow says so, and its final text replaces it: see [Channel.SoFar] and
//     [Channel.Finally].
//
// For example:
//
//	warnings := notice.New(notice.Rules{"reply-cut": notice.Error})
//	warnings.Listen(func(w notice.Warning) { fmt.Fprintln(os.Stderr, "warning:", w) })
//	warnings.Warn(notice.ReplyCut, "3 of 8 rollouts have a truncated reply")
//	warnings.WarnAbout(notice.ToolError, "KeyError", "a tool raised KeyError")
//	if err := warnings.Err(); err != nil {
//		return err
//	}
//
// Progress, such as a download, is no warning. The package writes no file, hides no secret and stops no job.
package notice
