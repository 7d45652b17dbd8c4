package tally

import (
	"focus/internal/turn/repetition"
	"focus/rollout"
)

// Loops counts the cut replies that end in an exact repetition. A reply that branches share counts once.
type Loops struct {
	Replies int `json:"replies"`
	// Tokens adds up their lengths.
	Tokens int64 `json:"tokens"`
	// Ended counts those that agent.max_repeated_tokens has cut.
	Ended int `json:"ended_early"`
}

// shortestLoop keeps a short reply that is cut in a row of zeros from being counted.
const shortestLoop = 48

func (l *Loops) add(o Loops) {
	l.Replies += o.Replies
	l.Tokens += o.Tokens
	l.Ended += o.Ended
}

// countLoops counts the loops of an ended rollout. It reads no reply that the model has ended itself. The caller
// holds the lock.
func (c *Counters) countLoops(s *rollout.State) {
	for _, t := range s.CutTurns() {
		c.countLoop(t)
	}
	for t := range s.Backward() {
		if t.Tag == rollout.TagFold && t.Finish == rollout.FinishLength {
			c.countLoop(t)
		}
	}
}

// countLoop counts the reply that ends with t, if it loops.
func (c *Counters) countLoop(t *rollout.Turn) {
	count(&c.cutTurns, t, 1)
	if c.cutTurns[t] > 1 {
		return
	}
	ids := t.Sampled()
	if t.Reply != nil {
		ids = t.Reply.Whole().Sampled // with the earlier segments
	}
	if !t.Looped && !endsInLoop(ids) {
		return
	}
	c.t.Loops.Replies++
	c.t.Loops.Tokens += int64(len(ids))
	if t.Looped {
		c.t.Loops.Ended++
	}
}

// endsInLoop is content with half of a reply, because many jobs allow fewer tokens than the advised size.
func endsInLoop(ids []rollout.TokenID) bool {
	size := min(len(ids)/2, repetition.Advised)
	return size >= shortestLoop && repetition.InLast(ids, 1, size)
}
