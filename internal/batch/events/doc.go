// Package events has what the engine reports while it plays. An [Observer] gets the events of a run, and makes a
// [GroupObserver] for those of each group. Package adviser has the observer that makes the warnings and the summary.
//
// Invariants:
//
//  1. No observer changes what the engine plays or writes.
//  2. An event and all that it points to belong to the engine. An observer changes none of it.
//  3. Events come from several goroutines at once, and the engine waits for each call. An observer may read the tree
//     of a group only during the events that say so.
//  4. The last event of a group is [Finished], [Dropped] or [Forgotten]. A rollout that ignores its cancellation can
//     still send events after it.
package events
