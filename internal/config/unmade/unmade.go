// Package unmade refuses the literal of a policy or an environment that only its constructor can make. Its methods
// would panic, and Abilities, which is called first, cannot return an error.
package unmade

import (
	"fmt"
	"reflect"
	"strings"
)

// constructors are by the package and the name of a type.
var constructors = map[string]string{
	"focus/env.ToolEnv":            "env.NewToolEnv",
	"focus/env/calculator.Family":  "calculator.New",
	"focus/env/countdown.Family":   "countdown.New",
	"focus/env/notes.Family":       "notes.New",
	"focus/env/python.World":       "python.Host.Env",
	"focus/env/remote.Env":         "remote.New",
	"focus/env/terminal.Env":       "terminal.New",
	"focus/policy/openai.Policy":   "openai.Open",
	"focus/policy/scripted.Policy": "scripted.New",
	"focus/policy/server.Policy":   "server.Open",
	"focus/policy/tinylm.Policy":   "tinylm.NewPolicy",
}

// Check returns an error with the name of the constructor, if part is such a literal or a nil pointer to one.
func Check(part any) error {
	v := reflect.ValueOf(part)
	if v.Kind() != reflect.Pointer {
		return nil
	}
	t := v.Type().Elem()
	name, _, _ := strings.Cut(t.Name(), "[")
	constructor, needed := constructors[t.PkgPath()+"."+name]
	if !needed || !v.IsNil() && isMade(v.Elem()) {
		return nil
	}
	return fmt.Errorf("%T is empty: make it with %s", part, constructor)
}

// isMade reports whether a struct has an embedded or private field that is set. It reads only up to the first one,
// because other goroutines may write to later ones.
func isMade(v reflect.Value) bool {
	for field, value := range v.Fields() {
		if (field.Anonymous || !field.IsExported()) && !value.IsZero() {
			return true
		}
	}
	return false
}
