package pool

// fifo is a linked list of conversations that allocates nothing. A conversation is in at most one.
type fifo[S any] struct {
	first, last *Conversation[S]
	len         int
	// tokens is the sum of the sizes of the conversations in the list. The size of a conversation must not change while
	// it is in a list.
	tokens int
}

// link is the place of a conversation in a fifo. It is zero outside of one.
type link[S any] struct {
	list       *fifo[S]
	prev, next *Conversation[S]
}

// push adds c at the end.
func (l *fifo[S]) push(c *Conversation[S]) {
	c.link = link[S]{list: l, prev: l.last}
	if l.last != nil {
		l.last.next = c
	} else {
		l.first = c
	}
	l.last = c
	l.len++
	l.tokens += c.size()
}

// unlink takes c out of its fifo, if it is in one.
func (c *Conversation[S]) unlink() {
	l := c.list
	if l == nil {
		return
	}
	if c.prev != nil {
		c.prev.next = c.next
	} else {
		l.first = c.next
	}
	if c.next != nil {
		c.next.prev = c.prev
	} else {
		l.last = c.prev
	}
	c.link = link[S]{}
	l.len--
	l.tokens -= c.size()
}
