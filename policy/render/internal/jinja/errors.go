package jinja

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// SyntaxError says that a template cannot be compiled. The reference refuses it too.
type SyntaxError struct {
	Message string
	Line    int
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("template line %d: %s", e.Line, e.Message) }

// TemplateError is the message of raise_exception in a template. The author of the template refuses this conversation.
type TemplateError struct {
	Message string
	Line    int
}

func (e *TemplateError) Error() string { return fmt.Sprintf("template line %d: %s", e.Line, e.Message) }

// RuntimeError is an exception that the reference also raises while rendering.
type RuntimeError struct {
	Kind    string // Python's or Jinja's class: TypeError, UndefinedError, SecurityError, …
	Message string
	Line    int
}

func (e *RuntimeError) Error() string {
	return fmt.Sprintf("template line %d: %s: %s", e.Line, e.Kind, e.Message)
}

// LimitError says that a render was stopped because it reached one of its Limits.
type LimitError struct {
	Limit string // the field of Limits
	Max   int
	Line  int
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("template line %d: more than %d %s", e.Line, e.Max, limitUnits[e.Limit])
}

var limitUnits = map[string]string{
	"Steps": "steps", "Depth": "nested calls", "Bytes": "bytes of intermediate values", "Output": "bytes of output",
}

// ErrEncoding means that the rendered text is not valid UTF-8. A string in the input was invalid, or the template wrote
// half a surrogate pair. Hugging Face cannot encode such text either.
var ErrEncoding = errors.New("rendered text is not valid UTF-8")

// errInternal reports a bug in this package. Templates are untrusted input, so such a bug must not end the process.
type errInternal struct {
	value any
	stack []byte
}

func (e *errInternal) Error() string {
	return fmt.Sprintf("bug in the template engine: %v\n%s", e.value, e.stack)
}

// fault carries an error up to Render. The package has no other intended panics.
type fault struct{ err error }

func failSyntax(line int, format string, a ...any) {
	panic(fault{&SyntaxError{Message: fmt.Sprintf(format, a...), Line: line}})
}

// syntaxFault turns the result of recover() during parsing into an error.
func syntaxFault(p any, line int) error {
	if f, ok := p.(fault); ok {
		return f.err
	}
	return &SyntaxError{Message: fmt.Sprintf("bug in the template engine: %v\n%s", p, debug.Stack()), Line: line}
}

func raise(kind, format string, a ...any) {
	panic(fault{&RuntimeError{Kind: kind, Message: fmt.Sprintf(format, a...)}})
}

func typeError(format string, a ...any) { raise("TypeError", format, a...) }

func valueError(format string, a ...any) { raise("ValueError", format, a...) }

// failUndefined raises the error for using u.
func failUndefined(u *undefined) {
	kind := u.kind
	if kind == "" {
		kind = "UndefinedError"
	}
	panic(fault{&RuntimeError{Kind: kind, Message: u.message()}})
}

// recovered turns the result of recover() into an error with a line number.
func recovered(p any, line int) error {
	f, ok := p.(fault)
	if !ok {
		return &errInternal{value: p, stack: debug.Stack()}
	}
	switch e := f.err.(type) {
	case *RuntimeError:
		e.Line = line
	case *TemplateError:
		e.Line = line
	case *LimitError:
		e.Line = line
	}
	return f.err
}
