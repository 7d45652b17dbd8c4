package tinylm

import "focus/internal/turn/repetition"

// loopCheckEvery is the number of sampled tokens between two checks whether a reply repeats itself. Each check reads as
// many tokens as a whole loop has.
const loopCheckEvery = 32

// loops reports whether the reply should end after these sampled tokens, because it repeats itself.
func (r *request) loops(sampled []int32) bool {
	return len(sampled)%loopCheckEvery == 0 && repetition.InLast(sampled, loopCheckEvery, r.maxRepeated)
}
