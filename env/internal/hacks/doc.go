// Package hacks has the knowledge about reward hacks that code tasks and terminal tasks share.
//
// [Known] returns the hacks as Python, for `focus tasks --check --hacks` and for the tests that cross them with every
// runner. No protection reads that list. A protection shows that a reward is owed to a hack by running the tests again
// in a way in which the hack cannot work, as with [HideFrames].
package hacks
