// Package defaults applies the field tag `default`, which has the value that a zero field stands for.
//
//	type Config struct {
//		MaxNumber int `yaml:"max_number" default:"9"`
//	}
//
//	c = defaults.Fill(c)
//
// A resumed run reads the same tag to see that `max_number: 9` changes nothing. So tag a field only if
// the code that uses it calls [Fill], and only if the default is the same wherever the struct is used.
//
// A tag has a text as it is, a duration such as 2m, and any other value as JSON.
package defaults

import (
	"encoding/json"
	"fmt"
	"reflect"
	"time"
)

// Fill returns the struct c with the default of each field that is zero. It does not enter the structs within c.
func Fill[C any](c C) C {
	v := reflect.ValueOf(&c).Elem()
	for i := range v.NumField() {
		if filled, ok := Of(v.Type().Field(i)); ok && v.Field(i).IsZero() {
			v.Field(i).Set(filled)
		}
	}
	return c
}

// Of returns the default of a field, or false if it has none. It panics if the tag does not fit the field's type.
func Of(f reflect.StructField) (reflect.Value, bool) {
	text, ok := f.Tag.Lookup("default")
	if !ok {
		return reflect.Value{}, false
	}
	v := reflect.New(f.Type).Elem()
	if err := parse(text, v); err != nil {
		panic(fmt.Sprintf("defaults: the tag of the field %s: %v", f.Name, err))
	}
	return v, true
}

func parse(text string, into reflect.Value) error {
	switch {
	case into.Kind() == reflect.String:
		into.SetString(text)
		return nil
	case into.Type() == reflect.TypeFor[time.Duration]():
		d, err := time.ParseDuration(text)
		into.SetInt(int64(d))
		return err
	}
	return json.Unmarshal([]byte(text), into.Addr().Interface())
}
