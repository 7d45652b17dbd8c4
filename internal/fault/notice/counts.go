package notice

import "slices"

// topic identifies a warning whose text can change.
type topic struct {
	code    Code
	subject string
}

func topicOf(w Warning) topic { return topic{w.Code, w.Subject} }

// SoFar gives a warning whose counts still grow, and says so in its text. A later call with the same code and subject
// only replaces the text in [Channel.All]. An empty text changes nothing.
func (c *Channel) SoFar(w Warning) {
	if c == nil || w.Text == "" {
		return
	}
	w.Text = "so far, " + w.Text
	c.addProvisional(w)
}

func (c *Channel) addProvisional(w Warning) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := c.indexOf(w); at >= 0 {
		if c.provisional[topicOf(w)] {
			c.seen[at] = w
		}
		return
	}
	if c.provisional == nil {
		c.provisional = map[topic]bool{}
	}
	c.provisional[topicOf(w)] = true
	c.add(w)
}

// Finally gives a warning with its final counts. It replaces the one from [Channel.SoFar], and goes to the end of the
// list, so the caller decides the order of the final warnings. An empty text withdraws the warning.
func (c *Channel) Finally(w Warning) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.Text == "" {
		if c.withdrawn == nil {
			c.withdrawn = map[topic]bool{}
		}
		c.withdrawn[topicOf(w)] = true
	}
	at := c.indexOf(w)
	if at < 0 || !c.provisional[topicOf(w)] {
		c.add(w)
		return
	}
	delete(c.provisional, topicOf(w))
	c.seen = slices.Delete(c.seen, at, at+1)
	if w.Text != "" {
		c.seen = append(c.seen, w)
	}
	if c.rules.Ignores(w.Code) {
		return
	}
	for _, listener := range c.finalListeners {
		listener(w)
	}
}

// Withdraws reports whether [Channel.Finally] has withdrawn a warning, which an earlier process may have stored.
func (c *Channel) Withdraws(w Warning) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.withdrawn[topicOf(w)]
}

// ShowWith is [Channel.Listen] for people. After a warning from [Channel.SoFar], show also gets its final text.
func (c *Channel) ShowWith(show func(Warning)) {
	c.Listen(show)
	c.listenToFinals(func(w Warning) {
		if w.Text != "" {
			show(w)
		}
	})
}

func (c *Channel) listenToFinals(listener func(Warning)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finalListeners = append(c.finalListeners, listener)
}

func (c *Channel) indexOf(w Warning) int {
	return slices.IndexFunc(c.seen, func(seen Warning) bool { return topicOf(seen) == topicOf(w) })
}
