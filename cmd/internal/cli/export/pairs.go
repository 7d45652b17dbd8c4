package export

import (
	"cmp"
	"fmt"
	"slices"

	"focus/rollout"
)

// preference is what a pair has besides its messages, which are the prompt, the chosen side and the rejected one.
type preference struct {
	rejectedAt       int
	rejectedID       rollout.RolloutID
	chosen, rejected float64
}

func pairColumns() []column {
	return []column{
		{name: "chosen_value", of: typeFloat, value: func(e example) any { return e.pair.chosen }},
		{name: "rejected_value", of: typeFloat, value: func(e example) any { return e.pair.rejected }},
		{name: "rejected_rollout_id", value: func(e example) any { return string(e.pair.rejectedID) }},
	}
}

// roundoff is the largest difference of two values that is taken for a rounding error.
const roundoff = 1e-9

// rival is a step from a node. Siblings that have sampled the same are one rival, or luck would rank them.
type rival struct {
	// sampled identifies the step.
	sampled string
	// ends has the node that gives the value, for each of those siblings.
	ends []*node
	// sides has the step as each rollout through it has it.
	sides []pairSide
}

func (r *rival) value() float64 {
	return meanOf(r.ends, func(n *node) estimate { return n.value }).reward
}

// pairSide is a step in whole replies. TRL ends each side with the end token, so half a reply would teach the model to
// stop there. What both sides share cancels in the loss of DPO.
type pairSide struct {
	example
	replies []reply
	// prompt is the hash of the ids before the step.
	prompt string
}

// pairsOf returns the pairs of siblings of a tree.
func (c *Chosen) pairsOf(t tree) (all []example, err error) {
	for _, parent := range t {
		if len(parent.children) < 2 {
			continue
		}
		groups, err := c.rivalsAt(parent)
		if err != nil {
			return nil, err
		}
		for _, rivals := range groups {
			pairs, err := c.match(rivals)
			if err != nil {
				return nil, err
			}
			all = append(all, pairs...)
		}
	}
	return all, nil
}

// rivalsAt groups the steps from a node by their prompts. Those differ if the environment begins each rollout in
// another way, or if each sibling has first written its own notes.
func (c *Chosen) rivalsAt(parent *node) (groups [][]*rival, err error) {
	for _, child := range parent.children {
		end := child.firstMeasured()
		if end == nil {
			continue
		}
		r, err := c.rivalOf(child, end)
		if err != nil {
			return nil, err
		}
		if len(r.sides) == 0 {
			c.Unfit++
			continue
		}
		at := slices.IndexFunc(groups, func(g []*rival) bool { return g[0].sides[0].hasPromptOf(r.sides[0]) })
		if at < 0 {
			groups = append(groups, []*rival{r})
			continue
		}
		groups[at] = withRival(groups[at], r)
	}
	return groups, nil
}

func withRival(rivals []*rival, r *rival) []*rival {
	for _, same := range rivals {
		if same.sampled == r.sampled {
			same.ends = append(same.ends, r.ends...)
			same.sides = append(same.sides, r.sides...)
			return rivals
		}
	}
	return append(rivals, r)
}

// firstMeasured returns where the step that begins with the edge to n ends, or nil.
func (n *node) firstMeasured() *node {
	if !n.isStep() {
		return nil
	}
	if n.value.known() {
		return n
	}
	for _, child := range n.children {
		if end := child.firstMeasured(); end != nil {
			return end
		}
	}
	return nil
}

// rivalOf returns the step that has the edges from the one to first down to the one to last.
func (c *Chosen) rivalOf(first, last *node) (*rival, error) {
	r := &rival{ends: []*node{last}}
	within := func(t segment) bool { return first.id <= t.Node && t.Node <= last.id }
	for _, end := range last.scored {
		sequences, err := c.sequencesAt(end)
		if err != nil {
			return nil, err
		}
		if side, ok := sideIn(sequences, within); ok && (r.sides == nil || side.prompt == r.sides[0].prompt) {
			r.sides = append(r.sides, side)
		}
	}
	if r.sides != nil {
		r.sampled = r.sides[0].sampled(within)
	}
	return r, nil
}

func (c *Chosen) sequencesAt(end *node) (_ []sequence, err error) {
	if end.sequences == nil {
		end.sequences, err = c.sequencesOf(end.mainRows())
	}
	return end.sequences, err
}

// sideIn returns the replies of a step, as far as they are one completion. So a side ends at a fold.
func sideIn(sequences []sequence, within func(segment) bool) (side pairSide, ok bool) {
	for _, s := range sequences {
		for _, r := range s.replies {
			at := slices.IndexFunc(r.segments, within)
			if at < 0 {
				continue
			}
			if side.replies == nil {
				side = pairSide{Sample: s.Sample, promptLen: r.position, firstReply: s.firstReply, prompt: r.segments[at].Prefix}
			} else if between := s.messages[len(side.messages):r.position]; slices.ContainsFunc(between, isAssistant) || slices.ContainsFunc(between, hasPictures) {
				break
			}
			side.messages = s.messages[:r.position+1]
			side.replies = append(side.replies, r)
		}
		if side.replies != nil {
			return side, true
		}
	}
	return side, false
}

// hasPromptOf compares the messages too, because the ids of a chat API are only a count.
func (s pairSide) hasPromptOf(other pairSide) bool {
	return s.prompt == other.prompt && slices.Equal(s.Tools, other.Tools) &&
		slices.EqualFunc(s.messages[:s.promptLen], other.messages[:other.promptLen], rollout.Message.SameContent)
}

// sampled returns a name for what the model has written in the step.
func (s pairSide) sampled(within func(segment) bool) string {
	var parts []string
	for _, r := range s.replies {
		text := plainText(s.messages[r.position])
		for i, t := range r.segments[1:] {
			// The step ends inside this reply, and the prompt of the next segment has all of it.
			if within(r.segments[i]) && !within(t) {
				text = t.Prefix
			}
		}
		parts = append(parts, text)
	}
	return fmt.Sprintf("%q", parts)
}

// match pairs the best rival with the worst, the second best with the second worst, and so on.
func (c *Chosen) match(rivals []*rival) (pairs []example, err error) {
	slices.SortStableFunc(rivals, func(a, b *rival) int { return cmp.Compare(b.value(), a.value()) })
	byReward := func(a, b pairSide) int { return cmp.Compare(*a.Reward, *b.Reward) }
	for len(rivals) > 1 {
		better, worse := rivals[0], rivals[len(rivals)-1]
		rivals = rivals[1:]
		models := slices.DeleteFunc(better.sides, c.isBadModel)
		if len(models) == 0 || better.value()-worse.value() <= roundoff {
			continue
		}
		// A side can go on after its step. That rest must not turn the preference round.
		chosen, rejected := slices.MaxFunc(models, byReward), slices.MinFunc(worse.sides, byReward)
		if byReward(chosen, rejected) <= 0 || chosen.completion() == rejected.completion() {
			continue
		}
		chosen.example, err = c.fitted(chosen.example)
		if err != nil {
			return nil, err
		}
		rejected.example, err = c.fitted(rejected.example)
		if err != nil {
			return nil, err
		}
		e := joined(chosen.example, rejected.example)
		e.pair = preference{len(chosen.messages), rejected.RolloutID, better.value(), worse.value()}
		pairs = append(pairs, e)
		rivals = rivals[:len(rivals)-1]
	}
	return pairs, nil
}

func (s pairSide) completion() string { return plainText(s.messages[s.promptLen:]...) }

// isBadModel reports whether a side may only be rejected, because it would teach the model to break off.
func (c *Chosen) isBadModel(s pairSide) bool {
	return !c.choice.Truncated && (s.Truncated || s.endsCut()) || !c.choice.Crashed && s.StopReason == rollout.StopProgramFailed
}

func (s pairSide) endsCut() bool { return s.replies[len(s.replies)-1].isCut() }

// joined returns the chosen example with the completion of the rejected one after its own.
func joined(chosen, rejected example) example {
	row := *chosen.Sample
	row.Messages, _ = marshal(slices.Concat(chosen.storedMessages(), rejected.storedMessages()[rejected.promptLen:])) // both were read as JSON
	return example{Sample: &row, promptLen: chosen.promptLen, messages: slices.Concat(chosen.messages, rejected.messages[rejected.promptLen:])}
}
