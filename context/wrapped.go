package contexts

import (
	"context"
	"reflect"

	"focus/internal/config/embedded"
	"focus/policy"
	"focus/rollout"
)

// As returns the outermost part of a manager that is a T, which is usually an optional interface such as [Reliever].
// That is m itself, or else a manager that m wraps. A manager wraps those that it embeds, also as an interface. If it
// holds one in a named field, it must have the method
//
//	Unwrap() contexts.Manager
//
// To call the Compact of a wrapped manager, use [CompactorOf].
func As[T any](m Manager) (T, bool) { return outermost[T](m, 0) }

// CompactorOf returns the outermost ShouldCompact and the outermost Compact of a manager, and false if one is missing.
// A wrapper can so replace one of the two, and call that of the manager that it wraps:
//
//	inner, _ := contexts.CompactorOf(m.Manager)
//	res, err := inner.Compact(ctx, c)
func CompactorOf(m Manager) (Compactor, bool) {
	if c, ok := m.(Compactor); ok {
		return c, true
	}
	decider, decides := As[shouldCompacter](m)
	compacter, compacts := As[compacter](m)
	if !decides || !compacts {
		return nil, false
	}
	return joinedCompactor{decider, compacter}, true
}

type shouldCompacter interface {
	ShouldCompact(rollout.State, policy.Prompt, Agent) bool
}

type compacter interface {
	Compact(context.Context, Compaction) (Result, error)
}

type joinedCompactor struct {
	shouldCompacter
	compacter
}

// maxWrappers ends the search in a value that wraps itself.
const maxWrappers = 32

// outermost returns the first T among a manager or a trigger and all that it wraps, from the outside in.
func outermost[T any](part any, depth int) (T, bool) {
	found, ok := part.(T)
	if ok || depth == maxWrappers {
		return found, ok
	}
	for _, inner := range wrappedBy(part) {
		found, ok = outermost[T](inner, depth+1)
		if ok {
			break
		}
	}
	return found, ok
}

// wrappedBy returns the managers, compactors and triggers that a value wraps directly.
func wrappedBy(part any) (inner []any) {
	v := reflect.Indirect(reflect.ValueOf(part))
	if !v.IsValid() || isBuiltIn(v.Type()) {
		return nil
	}
	if wrapper, ok := part.(interface{ Unwrap() Manager }); ok {
		inner = append(inner, asWrapped(wrapper.Unwrap()))
	}
	for _, field := range embedded.Fields(part) {
		isInterface := field.Kind() == reflect.Interface
		if field.Kind() == reflect.Struct {
			// The struct is not copied, because a running rollout may change a counter in it.
			field = field.Addr()
		}
		switch value := field.Interface().(type) {
		case Manager:
			if isInterface {
				value = asWrapped(value)
			}
			inner = append(inner, value)
		case Compactor, Trigger:
			inner = append(inner, value)
		}
	}
	return inner
}

func isBuiltIn(t reflect.Type) bool { return t.PkgPath() == reflect.TypeFor[Base]().PkgPath() }
