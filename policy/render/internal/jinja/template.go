package jinja

import (
	"maps"
	"slices"
	"sync"
	"time"
	"unicode/utf8"
)

// Template is a compiled chat template. It is safe for concurrent use.
type Template struct {
	prog *program
	free sync.Pool // the *state of finished renders, for reuse
}

// Vars are the variables of a render. If there are no tools or documents, templates expect None, so the caller has to
// set it.
type Vars map[string]Value

// Options has everything else that a render depends on.
type Options struct {
	// Now is the time for strftime_now. If it is zero, a template that asks for the date fails, because a prompt must
	// not change at midnight.
	Now time.Time
	Limits
}

// Limits stop a template that would never end or would use too much memory. A zero field means its default. The
// defaults grow with the conversation, because some templates look at every message for each message.
type Limits struct {
	// Steps is how many expressions and statements may run. Default: 10 million, which takes some hundred milliseconds,
	// and 5,000 more for each item of a list in the variables.
	Steps int
	// Depth is how deep calls and values may be nested, in frames of CPython's stack. A macro call uses five frames and
	// a level of a value uses one. Default: 990, where CPython raises RecursionError.
	Depth int
	// Bytes is how much memory texts and lists may use in total, including intermediate values. Default: 512 MiB, and 2
	// MiB more for each item of a list in the variables.
	Bytes int
	// Output is the longest text in bytes, for the result and for intermediate values. Default: 64 MiB; at most 512
	// MiB.
	Output int
}

func (l Limits) orDefaults(vars Vars) Limits {
	items := 0
	for _, v := range vars {
		if list, ok := v.(*List); ok {
			items += len(list.items)
		}
	}
	def := func(n *int, d int) {
		if *n <= 0 {
			*n = d
		}
	}
	def(&l.Steps, 10_000_000+5000*items)
	def(&l.Depth, 990)
	def(&l.Bytes, 512<<20+items<<21)
	def(&l.Output, 64<<20)
	l.Output = min(l.Output, 512<<20)
	return l
}

// maxValueDepth limits the nesting of values outside a render.
const maxValueDepth = 990

// Output is a rendered text and the source of its bytes.
type Output struct {
	Text string
	// Content are the bytes from untrusted values, in order and without overlap. Two spans next to each other have
	// different sources.
	Content []Span
	// Generation are the bytes inside {% generation %} blocks, in order and without overlap.
	Generation []Span
}

// Parse compiles a chat template. It returns a *SyntaxError if Jinja cannot compile it either.
func Parse(src string) (*Template, error) {
	body, err := parseTemplate(src)
	if err != nil {
		return nil, err
	}
	prog, err := compile(body)
	if err != nil {
		return nil, err
	}
	return &Template{prog: prog}, nil
}

// Asks returns the names of the variables that the template reads, sorted. Some of them may be set by the template
// itself.
func (t *Template) Asks() []string { return slices.Sorted(maps.Keys(t.prog.asks)) }

// Render renders the template. It returns a *TemplateError if the template called raise_exception, a *RuntimeError if
// Jinja would raise an exception, a *LimitError if a limit was reached, and ErrEncoding if the text is not valid UTF-8.
func (t *Template) Render(vars Vars, o Options) (out Output, err error) {
	st := t.state()
	st.ctx, st.now, st.limits = context{vars: vars}, o.Now, o.Limits.orDefaults(vars)
	defer func() {
		if p := recover(); p != nil {
			out, err = Output{}, recovered(p, st.line)
		}
	}()
	st.root()
	if out.Text, err = st.text(); err != nil {
		return Output{}, err
	}
	out.Content, out.Generation = st.out.spans()
	t.free.Put(st)
	return out, nil
}

// text returns what was written. The beginning of a conversation is often rendered right after all of
// it, and then needs no memory of its own.
func (st *state) text() (string, error) {
	b, last := st.out.buf, st.last
	if n := len(b); n <= len(last) && last[:n] == string(b) && (n == len(last) || utf8.RuneStart(last[n])) {
		return last[:n], nil
	}
	if !utf8.Valid(b) {
		return "", ErrEncoding
	}
	st.last = string(b)
	return st.last, nil
}

// state returns an empty state. It reuses the memory of finished renders.
func (t *Template) state() *state {
	old, ok := t.free.Get().(*state)
	if !ok {
		old = &state{out: &builder{}}
	}
	old.out.reset()
	clear(old.stack[:cap(old.stack)])
	*old = state{
		prog: t.prog, out: old.out, last: old.last, stack: old.stack[:0], spare: old.spare, filters: filters, tests: tests, strMethods: strTable,
	}
	return old
}
