package tinylm

import "focus/internal/repetition"

// loopCheckEvery is the number of ids between two searches for a loop, each of which reads a whole loop's ids.
const loopCheckEvery = 32

// loops reports whether the reply should end after these ids, because they have a loop.
func (r *Request) loops(sampled []int32) bool {
	return len(sampled)%loopCheckEvery == 0 && repetition.InLast(sampled, loopCheckEvery, r.maxRepeated)
}
