package contexts

import (
	"context"
	"reflect"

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
	if v.Kind() != reflect.Struct {
		return inner
	}
	if !v.CanAddr() {
		original := v
		v = reflect.New(v.Type()).Elem()
		v.Set(original)
	}
	for field, value := range v.Fields() {
		if !field.Anonymous {
			continue
		}
		switch embedded := valueOf(value).(type) {
		case Manager:
			if value.Kind() == reflect.Interface {
				embedded = asWrapped(embedded)
			}
			inner = append(inner, embedded)
		case Compactor, Trigger:
			inner = append(inner, embedded)
		}
	}
	return inner
}

// valueOf returns what an addressable field holds, also if it is not exported. It returns a pointer to a struct, and
// no copy, because a running rollout may change a counter in it.
func valueOf(field reflect.Value) any {
	pointer := reflect.NewAt(field.Type(), field.Addr().UnsafePointer())
	switch field.Kind() {
	case reflect.Pointer, reflect.Interface:
		if field.IsNil() {
			return nil
		}
		return pointer.Elem().Interface()
	}
	return pointer.Interface()
}

func isBuiltIn(t reflect.Type) bool { return t.PkgPath() == reflect.TypeFor[Base]().PkgPath() }
