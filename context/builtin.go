package contexts

import "reflect"

// builtIns declares each built-in manager. A test finds one that has no line here.
var builtIns = []declaration{
	byLiteral[AppendOnly](onlyAppends),
	byLiteral[Segments](onlyAppends),
	byLiteral[KeepRecent](onlyAppends),
	byConstructor[MaskObservations](onlyAppends),
	byConstructor[Summarize](onlyAppends),
	byConstructor[PrefixSummary](onlyAppends),
	byConstructor[ContextTools](mayEdit),
	byConstructor[Workspace](mayEdit),
}

// promptChanges says what a manager does to the prompts between two compactions.
type promptChanges int

const (
	mayEdit promptChanges = iota
	onlyAppends
)

// declaration is what focus knows about a built-in manager. The zero value stands for any other manager.
//
// It is found by the exact type. A method could not tell these things, because a user's manager that embeds a built-in
// one would inherit the answers.
type declaration struct {
	of      reflect.Type
	changes promptChanges
	// construct turns a literal into what the constructor returns. It is nil if a literal works as it is.
	construct func(Manager) Manager
}

// byLiteral declares a manager whose literal works as it is.
func byLiteral[T Manager](changes promptChanges) declaration {
	return declaration{of: reflect.TypeFor[T](), changes: changes}
}

// constructible is the pointer to a manager whose constructor sets private fields.
type constructible[T any] interface {
	*T
	Manager
	// constructed returns the manager itself if its constructor has made it, and else one with the default options.
	constructed() *T
}

// byConstructor declares a manager that works through the pointer from its constructor.
func byConstructor[T any, P constructible[T]](changes promptChanges) declaration {
	construct := func(m Manager) Manager {
		if value, ok := m.(T); ok {
			m = P(&value)
		}
		return P(m.(P).constructed())
	}
	return declaration{of: reflect.TypeFor[T](), changes: changes, construct: construct}
}

// declarationOf returns the declaration of a built-in manager, or of a pointer to one.
func declarationOf(m Manager) declaration {
	t := reflect.TypeOf(m)
	if t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	for _, declared := range builtIns {
		if declared.of == t {
			return declared
		}
	}
	return declaration{}
}

// OnlyAppends reports whether the manager is known to only append to the conversation between two compactions. That is
// never known of a user's manager, which may add a reminder or shorten a tool result.
func (m Member) OnlyAppends() bool {
	// Without a manager, the agent uses [AppendOnly].
	return m.Manager == nil || declarationOf(m.Manager).changes == onlyAppends
}
