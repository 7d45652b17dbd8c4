package notice

import (
	"slices"
	"sync"
)

// Channel takes the warnings of a job, and passes each on once. It is safe for concurrent use. The zero value has
// no rules, and a nil channel drops all warnings.
type Channel struct {
	rules Rules

	mu sync.Mutex
	// seen has also those that the rules drop, so that their texts do not come back under another code.
	seen      []Warning
	count     map[Code]int
	listeners []func(Warning)
	fatal     error
	// provisional has the warnings of seen whose counts are not final, and withdrawn those that held only at first.
	provisional, withdrawn map[topic]bool
	finalListeners         []func(Warning)
}

// New returns a channel with rules.
func New(rules Rules) *Channel { return &Channel{rules: rules} }

// Warn gives a warning, unless the code has had one. An empty text is no warning.
func (c *Channel) Warn(code Code, text string) { c.WarnAbout(code, "", text) }

// WarnAbout gives a warning, unless the code has had one with this subject.
func (c *Channel) WarnAbout(code Code, subject, text string) {
	c.Add(Warning{Code: code, Subject: subject, Text: text})
}

// WarnEach gives a warning for each text that is new.
func (c *Channel) WarnEach(code Code, texts ...string) { c.Add(code.Each(texts...)...) }

// Add gives each of the warnings that is new.
func (c *Channel) Add(warnings ...Warning) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range warnings {
		c.add(w)
	}
}

func (c *Channel) add(w Warning) {
	if w.Text == "" || c.count[w.Code] > w.Code.limit() || slices.ContainsFunc(c.seen, w.Repeats) {
		return
	}
	if c.count[w.Code] == w.Code.limit() {
		w.Text = "there are more warnings of the kind " + w.Code.Name + ", which are not shown"
		w.Subject = w.Text
	}
	if c.count == nil {
		c.count = map[Code]int{}
	}
	c.count[w.Code]++
	c.seen = append(c.seen, w)
	if c.rules.Ignores(w.Code) {
		return
	}
	if c.fatal == nil && c.StopsAt(w.Code) {
		c.fatal = &FatalError{w}
	}
	for _, listener := range c.listeners {
		listener(w)
	}
}

// Has reports whether the code has had a warning with a subject. It saves work that only serves the warning.
func (c *Channel) Has(code Code, subject string) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.seen, Warning{Code: code, Subject: subject}.Repeats)
}

// Shows reports whether the rules let the warnings of a code pass.
func (c *Channel) Shows(code Code) bool { return c != nil && !c.rules.Ignores(code) }

// StopsAt reports whether the rules make the warnings of a code an error.
func (c *Channel) StopsAt(code Code) bool { return c != nil && c.rules.Of(code) == Error }

// Listen calls listener with each warning so far, and then with each new one. The calls come one at a time, on the
// goroutine that warns. That one may hold any lock, so listener must take none but its own.
func (c *Channel) Listen(listener func(Warning)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.shown() {
		listener(w)
	}
	c.listeners = append(c.listeners, listener)
}

// Forward passes the warnings so far, and all later ones, to another channel.
func (c *Channel) Forward(to *Channel) {
	c.Listen(func(w Warning) {
		if c.provisional[topicOf(w)] { // c is locked during this call
			to.addProvisional(w)
		} else {
			to.Add(w)
		}
	})
	c.listenToFinals(to.Finally)
}

// All returns the warnings so far in their order, without those that the rules drop.
func (c *Channel) All() []Warning {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shown()
}

// Texts returns the texts of [Channel.All].
func (c *Channel) Texts() []string { return Texts(c.All()) }

func (c *Channel) shown() []Warning {
	return slices.DeleteFunc(slices.Clone(c.seen), func(w Warning) bool { return c.rules.Ignores(w.Code) })
}

// Err returns a [*FatalError] with the first warning that the rules make an error, or nil.
func (c *Channel) Err() error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fatal
}
