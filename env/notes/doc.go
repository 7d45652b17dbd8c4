// Package notes is a bundled task family: find a fact that is spread over notes
// about people, with tools that search and read.
//
// Invariants:
//
//  1. The same configuration, seed and index give the same task. The notes are
//     generated from the task's seed and are not part of the task.
//  2. Each person has one note: a line with the name, then key=value lines. The
//     question Milo.boss.food has one answer: the food of Milo's boss.
//  3. The way to the answer never comes to the same person twice.
//  4. A question repeats a relation only when it needs more than there are. So
//     the relation alone shows how far a policy has come, also after a fold.
//  5. The outcome is 1 for the right answer and 0 in all other cases.
//
// An example:
//
//	f, err := notes.New(notes.Config{})
//	start, err := f.Reset(ctx, f.Task(7, 0)) // the user says "Find\nMilo.food"
//
// The size "long" makes tasks that do not fit into a window of 2,048 tokens.
package notes
