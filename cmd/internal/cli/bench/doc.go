// Package bench compares the speed of contenders in one run. Examples are the
// engine and a plain HTTP client that sends the same bodies, or two versions of
// the engine.
//
// Invariants:
//
//  1. Contenders run in turn, in short slices: A B A B … The first one changes
//     from round to round. So other work on the machine affects all of them.
//  2. The result is the ratio within a round: its median, minimum and maximum
//     over all rounds. Turns per second are also shown, but depend on the
//     machine and its load.
//  3. All contenders play the same number of turns in a slice. An error ends
//     the comparison, because a turn that fails quickly would look fast.
//  4. [Raw] reads every reply to its end and accepts only status 200. It does
//     not parse replies. It shows the upper limit of the speed.
//  5. Garbage is collected between slices and not measured.
//
// To compare the engine with the raw client, with the server in its own
// process:
//
//	srv, err := bench.StartProcess(ctx, "fakeserver", "-reply", "steady:32")
//	if err != nil {
//		return err
//	}
//	defer srv.Stop()
//	raw, err := bench.NewRaw(bench.RawConfig{URL: srv.URL, Concurrency: 64, Bodies: bodies})
//	if err != nil {
//		return err
//	}
//	defer raw.Close()
//	c, err := bench.Compare(ctx, bench.Plan{Title: "128 prompt ids", Turns: 2000}, raw, engine)
//	if err != nil {
//		return err
//	}
//	report := bench.Report{Machine: bench.ThisMachine(), Comparisons: []bench.Comparison{c}}
//	return report.WriteText(os.Stdout)
//
// [Replay] returns bodies that an engine really sent, recorded by a fake
// server. [Bodies] makes typical ones.
//
// The package does not decide whether a result is good enough. The fake server
// is in package fake.
package bench
