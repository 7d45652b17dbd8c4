// Package rewind finds the turn at which a failed rollout went wrong, for `search: rewind` and `credit: mistake`.
//
//  1. A turn is a whole reply of the episode, and its number is the [focus/rollout.Reply].Number: given replies and
//     those of all agents count from 0, in the order of time. Folds and segments change no number.
//  2. The first reward of the job that names a turn counts. Otherwise the first turn that the environment has
//     named does. Rollouts with such a turn are rewound first, and the judge is asked only about the rest.
//  3. A rollout that was taken counts as one of `rewinds`, also if its turn cannot be used. It then gets no
//     branch, and the cause is counted.
//  4. The judge gets one JSON text, so no text of a rollout can pose as another part. If that does not fit,
//     its longest texts lose their middle. No turn is ever left out.
//  5. Only a number and a note leave this package. The note goes to the table of nodes, and to no prompt.
//  6. Each answer of the judge is in the log of replies before it is used. An outage is no answer: it is
//     waited for, and then the group is left for a resumed run.
package rewind
