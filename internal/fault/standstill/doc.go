// Package standstill notices that the process has stood still, as when a scheduler suspends it.
//
// Meanwhile each time limit runs out: those of focus, and also those that it cannot see, such as
// subprocess.run(timeout=6) in a reward. A longer limit would not mend that, because code on another machine has gone
// on. So no work that was under way counts.
//
//	watcher := standstill.NewWatcher()
//	stop := watcher.Start(nil)
//	defer stop()
//	check := watcher.FromNow()
//	work()
//	if err := check(); err != nil {
//		return err
//	}
//
// These rules hold:
//
//  1. A check sees a standstill even if it runs before anything else that the end of the standstill has woken.
//  2. Work that is slow is no standstill, and neither is a process in which many goroutines wait for a core.
//  3. A [Memo] keeps nothing that was computed during a standstill.
package standstill
