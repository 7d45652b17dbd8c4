// Members prints the fields and methods of the released types that are aliases of internal ones, because
// apidiff does not look into those. Run it in the source of a release and in this one.
package main

import (
	"fmt"
	"reflect"
	"strings"

	"focus/cmd"
	"focus/env/reward"
	"focus/policy"
	"focus/policy/openai"
)

func main() {
	for name, t := range map[string]reflect.Type{
		"Registry": reflect.TypeFor[cmd.Registry](), "Deps": reflect.TypeOf(cmd.TriggerOf).In(1),
		"Estimator": reflect.TypeFor[cmd.Estimator](), "ValueModel": reflect.TypeFor[cmd.ValueModel](),
		"Player": reflect.TypeFor[cmd.Player](), "PlayerAbilities": reflect.TypeFor[cmd.PlayerAbilities](),
		"ChatAPI": reflect.TypeFor[reward.ChatAPI](), "API": reflect.TypeFor[openai.API](),
		"Template": reflect.TypeFor[policy.Template](), "Written": reflect.TypeFor[policy.Written](),
	} {
		if t.Kind() == reflect.Interface {
			fmt.Println(name, "has", t.NumMethod(), "methods") // one more would break its implementations
		} else {
			for _, f := range reflect.VisibleFields(t) {
				if f.IsExported() {
					show(name, f.Name, f.Type)
				}
			}
			t = reflect.PointerTo(t)
		}
		for i := range t.NumMethod() {
			show(name, t.Method(i).Name, t.Method(i).Type)
		}
	}
}

var moved = strings.NewReplacer("focus/cmd/internal/run/", "focus/internal/", "focus/cmd/internal/", "focus/internal/", "template.Written", "policy.Written")

func show(of, member string, t reflect.Type) { fmt.Println(of+"."+member, moved.Replace(t.String())) }
