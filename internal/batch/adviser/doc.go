// Package adviser reads the events of the engine. It makes the counts of the summary, and the warnings that need no
// job file. It does no I/O, and changes no row.
//
//	a := &adviser.Adviser{Count: tally.TotalsFrom(tally.Tally{}), Warnings: channel}
//	config.Observer = a
//	err := engine.Run(ctx, config, feed, sink)
//	summary := a.Count.Tally()
//
// Each group carries a [Report] to the sink. A report is plain data, so a worker can send it to the machine that writes
// the run.
//
// [Algorithm], [Limits] and [Review] give the warnings that job files and Go programs share. Their advice names the keys
// of a job file, which package wording says in other languages.
package adviser
