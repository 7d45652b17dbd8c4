package notice

import (
	"slices"
	"sync"
)

// maxOfCode bounds the warnings of one code. A task set can have thousands of rows with the same fault, and the
// model can cause any number of kinds of errors.
const maxOfCode = 50

// Channel takes the warnings of a job, and passes each on once. It is safe for concurrent use. The zero value has
// no rules, and a nil channel drops all warnings.
type Channel struct {
	rules Rules
	scrub func(string) string

	mu sync.Mutex
	// seen has also those that the rules drop, so that their texts do not come back under another code.
	seen      []Warning
	count     map[Code]int
	listeners []*func(Warning)
	fatal     error
}

// New returns a channel with rules. scrub hides the secrets in a text. Both can be nil.
func New(rules Rules, scrub func(string) string) *Channel {
	return &Channel{rules: rules, scrub: scrub}
}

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
	// The first look saves the work of scrubbing: some callers warn in each rollout.
	if w.Text == "" || c.count[w.Code] > maxOfCode || slices.ContainsFunc(c.seen, w.Repeats) {
		return
	}
	if c.scrub != nil {
		w.Text = c.scrub(w.Text)
		w.Subject = c.scrub(w.Subject)
	}
	if slices.ContainsFunc(c.seen, w.Repeats) {
		return
	}
	if c.count[w.Code] == maxOfCode {
		w.Text = "there are more warnings of the kind " + w.Code.name + ", which are not shown"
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
	if c.fatal == nil && c.rules[w.Code.name] == Error {
		c.fatal = &FatalError{w}
	}
	for _, listener := range c.listeners {
		(*listener)(w)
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

// Listen calls listener with each warning so far, and then with each new one until stop is called. The calls come
// one at a time, on the goroutine that warns. That one may hold any lock, so listener must take none but its own.
func (c *Channel) Listen(listener func(Warning)) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.shown() {
		listener(w)
	}
	c.listeners = append(c.listeners, &listener)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.listeners = slices.DeleteFunc(c.listeners, func(other *func(Warning)) bool { return other == &listener })
	}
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
