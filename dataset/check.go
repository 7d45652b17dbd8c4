package dataset

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"focus/rollout"
)

// say reports a problem of a row: the error from this package, the turn within
// the row (or [NoTurn]), and a message.
type say func(err error, turn int, format string, args ...any)

// checkSample runs the checks that need only the row itself. The writer runs
// them before it writes a row, and Verify after it reads one. built is the fingerprint that
// the row had when it was built, or zero.
func checkSample(s *Sample, built fingerprint, say say) {
	if !checkLengths(s, say) {
		return
	}
	checkIdentity(s, say)
	checkMasks(s, say)
	checkLogprobs("logprobs", s.Logprobs, s.SampledMask, say)
	checkLogprobs(anchorColumn, s.AnchorLogprobs, s.SampledMask, say)
	checkCredit("advantages", s.Advantages, s.SampledMask, say)
	checkCredit("weights", s.Weights, s.SampledMask, say)
	checkArrays(s, say)
	checkPictures(s, say)
	checkSpans(s, say)
	if !s.hasFingerprint(built) {
		checkPrefixes(s, say)
	}
	checkTurns(s, say)
	checkRewards(s, say)
	checkParts(s, say)
	checkText(s, say)
}

// checkLengths returns false if the other checks would read out of bounds.
func checkLengths(s *Sample, say say) bool {
	n, ok := len(s.TokenIDs), true
	for _, l := range []struct {
		name string
		len  int
		null bool
	}{
		{"sampled_mask", len(s.SampledMask), false},
		{"loss_mask", len(s.LossMask), false},
		{"logprobs", len(s.Logprobs), false},
		{anchorColumn, len(s.AnchorLogprobs), s.AnchorLogprobs == nil},
		{"advantages", len(s.Advantages), s.Advantages == nil},
		{"weights", len(s.Weights), s.Weights == nil},
	} {
		if !l.null && l.len != n {
			say(ErrLength, NoTurn, "%d %s for %d token_ids", l.len, l.name, n)
			ok = false
		}
	}
	for i, t := range s.Info.Turns {
		if !t.liesWithin(n) {
			say(ErrLength, i, "its tokens [%d, %d) lie outside a row of %d", t.At, t.At+t.N, n)
			ok = false
		}
	}
	return ok
}

// liesWithin reports whether a row of n tokens has those of the turn. In a damaged row, At+N can overflow.
func (t TurnInfo) liesWithin(n int) bool { return t.At >= 0 && t.N >= 0 && t.N <= n-t.At }

func checkIdentity(s *Sample, say say) {
	if s.RolloutID == "" || s.GroupID == "" || s.TaskID == "" || s.TreeID == "" {
		say(ErrIdentity, NoTurn, "rollout %q, group %q, task %q, tree %q: none may be empty", s.RolloutID, s.GroupID, s.TaskID, s.TreeID)
	}
	if want := sampleID(s.RolloutID, int(s.Row)); s.SampleID != want {
		say(ErrIdentity, NoTurn, "sample_id is %q, want %q", s.SampleID, want)
	}
	if s.Attempt < 1 || s.Row < 0 {
		say(ErrIdentity, NoTurn, "attempt is %d and row %d, must be at least 1 and 0", s.Attempt, s.Row)
	}
	switch s.Kind {
	case KindTask, KindFold, KindProbe:
	default:
		say(ErrIdentity, NoTurn, "unknown kind %q", s.Kind)
	}
	if s.StopReason != "" && s.StopReason.Sentence() == "" {
		say(ErrIdentity, NoTurn, "unknown stop_reason %q", s.StopReason)
	}
}

func checkMasks(s *Sample, say say) {
	for i := goodMasks(s); i < len(s.SampledMask); i++ {
		m, l := s.SampledMask[i], s.LossMask[i]
		if m&^1|l&^m == 0 {
			continue
		}
		if m != 0 && m != 1 || l != 0 && l != 1 {
			say(ErrMask, NoTurn, "masks at %d are %d and %d, want 0 or 1", i, m, l)
			return
		}
		say(ErrMask, NoTurn, "loss_mask is 1 at %d, but the token was not sampled", i)
		return
	}
	first := slices.Index(s.SampledMask, 1)
	if first < 0 {
		first = len(s.TokenIDs)
	}
	if int(s.PromptLen) != first {
		say(ErrMask, NoTurn, "prompt_len is %d, the first sampled token is at %d", s.PromptLen, first)
	}
	trained := slices.Contains(s.LossMask, 1)
	if trained && !s.Valid {
		say(ErrMask, NoTurn, "the row has loss, but is not valid (%s)", s.Info.Invalid)
	}
	if trained && s.Kind == KindProbe {
		say(ErrMask, NoTurn, "a value probe must not have loss")
	}
	if s.Valid != (s.Info.Invalid == "") {
		say(ErrMask, NoTurn, "valid is %t, but invalid in info is %q", s.Valid, s.Info.Invalid)
	}
	if s.Valid && !s.Exact {
		say(ErrMask, NoTurn, "valid, but its ids are not exact")
	}
}

// goodMasks returns a position before which both masks are right. It reads eight tokens at a time.
func goodMasks(s *Sample) (n int) {
	const ones = 0x0101010101010101
	sampled, loss := littleEndian(s.SampledMask), littleEndian(s.LossMask)
	for ; n+8 <= len(sampled); n += 8 {
		m, l := binary.LittleEndian.Uint64(sampled[n:]), binary.LittleEndian.Uint64(loss[n:])
		if m&^ones|l&^m != 0 {
			break
		}
	}
	return n
}

func checkRewards(s *Sample, say say) {
	parts := []*float64{s.RewardOutcome, s.RewardStep}
	all := append(parts, s.Reward, s.Return)
	if !s.StopReason.Scored() {
		if slices.ContainsFunc(all, func(v *float64) bool { return v != nil }) || s.Valid {
			say(ErrReward, NoTurn, "a rollout that ended with %s must have no reward and must not be valid", s.StopReason)
		}
		return
	}
	var sum float64
	have := false
	for _, v := range parts {
		if v != nil {
			sum, have = sum+*v, true
		}
	}
	if have != (s.Reward != nil) || have != (s.Return != nil) {
		say(ErrReward, NoTurn, "parts computed: %t, reward: %t, return: %t", have, s.Reward != nil, s.Return != nil)
		return
	}
	for _, v := range all {
		if v != nil && (math.IsNaN(*v) || math.IsInf(*v, 0)) {
			say(ErrReward, NoTurn, "a reward is %v", *v)
			return
		}
	}
	if have && math.Abs(sum-*s.Reward) > 1e-9*max(1, math.Abs(sum)) {
		say(ErrReward, NoTurn, "reward is %v, its parts sum to %v", *s.Reward, sum)
	}
}

// refusals returns a say that collects errors for a row.
func refusals(s *Sample, into *[]*RefusedError) say {
	return func(err error, turn int, format string, args ...any) {
		e := &RefusedError{Turn: turn, Row: -1, Err: err, Detail: fmt.Sprintf(format, args...)}
		if s != nil {
			e.Tree, e.Rollout, e.Row = s.TreeID, s.RolloutID, int(s.Row)
		}
		*into = append(*into, e)
	}
}

// ofTree returns a say that collects errors for a whole tree.
func ofTree(id rollout.TreeID, into *[]*RefusedError) say {
	return func(err error, turn int, format string, args ...any) {
		*into = append(*into, &RefusedError{Tree: id, Turn: turn, Row: -1, Err: err, Detail: fmt.Sprintf(format, args...)})
	}
}
