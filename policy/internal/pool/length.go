package pool

const (
	// requestLength is what a request adds to the length of a conversation beside its sampled tokens. It stands
	// for the time of a tool and of the tool's output.
	requestLength = 200
	// lastEpochWeight is the weight of a task's mean length in its last epoch when a length is predicted, counted in
	// conversations that have ended.
	lastEpochWeight = 4
	// outlive is the share of its current length by which a running conversation is expected to grow at least.
	outlive = 0.25
	// meanOver is roughly the number of recent conversations that the mean length covers.
	meanOver = 256
	// maxRows limits the number of tasks whose length in the last epoch is remembered. They take about 6 MB.
	maxRows = 1 << 18
)

// lengths says how long the conversations of the pool get. A length is in sampled tokens, plus
// requestLength for each request.
type lengths struct {
	// mean is the mean length of the conversations that have ended, and longest is the greatest length of any
	// conversation.
	mean, longest float64
	ended         int
	// lastEpoch has the mean length of each task's conversations, under the hash of the name that the task has in every
	// epoch.
	lastEpoch map[uint64]float32
	// clock measures age in the unit of lengths: it is the length that a conversation would have if it had been a
	// resident since the pool began.
	clock float64
}

// usual returns the length of a conversation about which nothing is known.
func (l *lengths) usual() float64 {
	if l.ended == 0 {
		return (1 + outlive) * max(requestLength, l.longest)
	}
	// The first conversations to end are the shortest, so their mean is too low.
	return max(l.mean, l.longest/4)
}

// advance adds a reply to the length of c.
func (c *Conversation[S]) advance(tokens int) {
	p := c.pool
	added := float64(requestLength + tokens)
	c.length += added
	c.task.longest = max(c.task.longest, c.length)
	p.lengths.longest = max(p.lengths.longest, c.length)
	residents := 0
	for _, m := range p.up {
		residents += m.residents.Len()
	}
	p.lengths.clock += added / float64(max(1, residents))
}

// recordLength adds the length of a conversation that has ended to the statistics that predict lengths.
func (c *Conversation[S]) recordLength() {
	if c.length == 0 {
		return // the conversation has failed, or has only asked for logprobs
	}
	l, t := &c.pool.lengths, c.task
	l.ended++
	l.mean += (c.length - l.mean) / float64(min(l.ended, meanOver))
	t.ended++
	t.endedLength += c.length
	_, known := l.lastEpoch[t.row]
	if t.row != 0 && (known || len(l.lastEpoch) < maxRows) {
		l.lastEpoch[t.row] = float32(t.endedLength / float64(t.ended))
	}
}

// expectedLength returns how long c will probably get.
func (c *Conversation[S]) expectedLength() float64 {
	t := c.task
	count, sum := float64(t.ended), t.endedLength
	if t.lastEpoch > 0 {
		count += lastEpochWeight
		sum += lastEpochWeight * t.lastEpoch
	}
	switch {
	case count > 0 && t.longest > sum/count:
		// The conversations that have ended are the short ones of the task. So the longest one so far counts as one
		// more value in the mean.
		return (sum + (1+outlive)*t.longest) / (count + 1)
	case count > 0:
		return sum / count
	}
	return max(c.pool.lengths.usual(), (1+outlive)*t.longest)
}

// markBranch records that c continues another conversation of its task. The conversations that ended before the first
// branch were the trunk of the tree, and say nothing about the length of branches.
func (c *Conversation[S]) markBranch() {
	t := c.task
	if t.branched {
		return
	}
	t.branched = true
	t.ended = 0
	t.endedLength = 0
	t.longest = 0
	c.scout = true
}
