package content

import (
	"slices"
	"strconv"

	"focus/rollout"
)

// RestOfReply returns the sampling parameters for the rest of a reply that has ended too early. sp and c are
// the parameters and the result of the first part.
func RestOfReply(sp rollout.SamplingParams, c *rollout.Completion) rollout.SamplingParams {
	sp.MaxTokens -= len(c.Tokens)
	// The rest of the reply gets a new seed, because the same seed would draw the same random numbers as
	// the first part.
	sp.Seed = rollout.DeriveSeed("after stop", strconv.FormatInt(sp.Seed, 10), strconv.Itoa(len(c.Tokens)))
	for _, a := range c.Arrays {
		if a.Prompt {
			sp.ArraysFrom = a.End()
		}
	}
	return sp
}

// JoinReply appends the next part to a sampled reply. It does not write to the slices of either, which the
// policy may keep.
func JoinReply(c, part rollout.Completion) rollout.Completion {
	at := len(c.Tokens)
	c.Tokens = slices.Concat(c.Tokens, part.Tokens)
	c.Logprobs = slices.Concat(c.Logprobs, part.Logprobs)
	c.Arrays = slices.Concat(c.Arrays, part.Arrays)
	c.Versions = slices.Clone(c.Versions)
	for _, v := range part.Versions {
		if n := len(c.Versions); n > 0 && c.Versions[n-1].Version == v.Version {
			c.Versions[n-1].End = at + v.End
			continue
		}
		c.Versions = append(c.Versions, rollout.VersionSpan{Version: v.Version, Start: at + v.Start, End: at + v.End})
	}
	c.Finish = part.Finish
	c.Matched = part.Matched
	c.Exact = c.Exact && part.Exact
	c.Latency += part.Latency
	return c
}

// FirstOfReply returns a reply as a limit of n ids would have cut it. It shortens all that the reply has for each id
// too, so that logprobs, policy versions and arrays stay aligned with the ids in a row.
func FirstOfReply(c rollout.Completion, promptLen, n int) rollout.Completion {
	c.Tokens = c.Tokens[:n]
	c.Finish = rollout.FinishLength
	c.Matched = -1
	c.Logprobs = c.Logprobs[:min(n, len(c.Logprobs))]
	c.Versions = FirstVersions(c.Versions, n)
	c.Arrays = FirstArrays(c.Arrays, promptLen+n)
	return c
}
