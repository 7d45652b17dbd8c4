package jinja

import "time"

// state is the state of one render.
type state struct {
	prog       *program
	ctx        context
	fr         *activation
	out        *builder
	last       string // the text of an earlier render
	now        time.Time
	limits     Limits
	line       int
	steps      int
	depth      int
	bytes      int
	autoescape bool
	stack      []Value // arguments of the calls under way
	spare      []*builder
	filters    map[string]*filter
	tests      map[string]*test
	strMethods map[string]*methodDef
}

// activation has the variables of a running function. parent is the activation of the function that defines it.
type activation struct {
	vars   []Value // nil is Jinja's "missing"
	parent *activation
}

func newActivation(fn *function, parent *activation) *activation {
	return &activation{vars: make([]Value, len(fn.vars)), parent: parent}
}

// context has the names that no scope of the template defines.
type context struct {
	set  map[string]Value // the template's own top-level names
	vars Vars
}

func (c *context) lookup(name string) Value {
	if v, ok := c.set[name]; ok {
		return v
	}
	if v, ok := c.vars[name]; ok && v != nil {
		return v
	}
	return globalNamed(name)
}

func (c *context) export(name string, v Value) {
	if c.set == nil {
		c.set = map[string]Value{}
	}
	c.set[name] = v
}

// step counts one step of work.
func (st *state) step() {
	if st.steps++; st.steps > st.limits.Steps {
		st.exceeded("Steps", st.limits.Steps)
	}
}

// work counts n steps at once, for built-in functions with a loop of their own.
func (st *state) work(n int) {
	if st.steps += n; st.steps > st.limits.Steps || n < 0 {
		st.exceeded("Steps", st.limits.Steps)
	}
}

// scanned is how many bytes a built-in function may read per step.
const scanned = 64

// grow counts bytes before they are written.
func (st *state) grow(n int) {
	if st.bytes += n; st.bytes > st.limits.Bytes || n < 0 {
		st.exceeded("Bytes", st.limits.Bytes)
	}
}

// growText counts a text before it is written, and refuses a text that is too long.
func (st *state) growText(n int) {
	if n > st.limits.Output || n < 0 {
		st.exceeded("Output", st.limits.Output)
	}
	st.grow(n)
}

// rewriting counts a text that is copied byte by byte and may become factor times as long. If that is a lot, it is
// counted before the copy.
func (st *state) rewriting(n, factor int) {
	st.work(n / 16)
	if n > 1<<20 {
		st.growText(n * factor)
	}
}

// valueSize is the assumed size of a list item: its bytes, and the same again for the garbage collector.
const valueSize = 32

func (st *state) growList(n int) { st.grow(n * valueSize) }

func (st *state) exceeded(limit string, at int) {
	panic(fault{&LimitError{Limit: limit, Max: at}})
}

// dive counts n more levels of nesting. The caller calls st.rise(n) when it returns normally.
func (st *state) dive(n int) {
	if st.depth += n; st.depth > st.limits.Depth {
		st.exceeded("Depth", st.limits.Depth)
	}
}

func (st *state) rise(n int) { st.depth -= n }

// wrote checks the length of the output after each change.
func (st *state) wrote() {
	if len(st.out.buf) > st.limits.Output {
		st.exceeded("Output", st.limits.Output)
	}
}

func (st *state) load(r ref) Value {
	a := st.fr
	for range r.hops {
		a = a.parent
	}
	return a.vars[r.slot]
}

func (st *state) store(r ref, v Value) {
	a := st.fr
	for range r.hops {
		a = a.parent
	}
	a.vars[r.slot] = v
}

func (st *state) enter(c *scopeCode) {
	for i := range c.enter {
		l := &c.enter[i]
		switch l.kind {
		case loadResolve:
			st.fr.vars[l.slot] = st.ctx.lookup(l.name)
		case loadAlias:
			st.fr.vars[l.slot] = st.load(l.from)
		default:
			st.fr.vars[l.slot] = nil
		}
	}
}

func (st *state) leave(c *scopeCode) {
	for _, s := range c.leave {
		st.fr.vars[s] = nil
	}
}

func (st *state) root() {
	p := st.prog
	st.fr = newActivation(p.fn, nil)
	if p.self >= 0 {
		st.fr.vars[p.self] = &selfRef{}
	}
	st.enter(&p.scope)
	st.body(p.body)
}

func (st *state) body(body []stmt) signal {
	for _, s := range body {
		st.step()
		if sig := s.exec(st); sig != sigNone {
			return sig
		}
	}
	return sigNone
}

// scratch returns an empty builder. Give it back with st.built.
func (st *state) scratch() *builder {
	k := len(st.spare) - 1
	if k < 0 {
		return &builder{}
	}
	b := st.spare[k]
	st.spare = st.spare[:k]
	return b
}

// maxSpare is the largest buffer that is kept for reuse.
const maxSpare = 1 << 20

// built returns and counts the text in b, and keeps b for reuse.
func (st *state) built(b *builder) *Str {
	s := b.take()
	st.grow(len(s.s))
	if cap(b.buf) <= maxSpare {
		b.reset()
		st.spare = append(st.spare, b)
	}
	return s
}

// capture runs f with a separate output and returns that output.
func (st *state) capture(f func() signal) (*Str, signal) {
	outer := st.out
	st.out = st.scratch()
	sig := f()
	s := st.built(st.out)
	st.out = outer
	return s, sig
}
