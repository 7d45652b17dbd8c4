package termtask

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// table is a section of task.toml. Its methods remove the key that they read, so the keys that stay are unknown.
// They convert values as pydantic does for Harbor, where "600" is a number and Timeout_Sec is no timeout_sec.
type table struct {
	// prefix is the name of the section, with a dot after it.
	prefix   string
	values   map[string]any
	sections []*table
	err      error
	// rented says that Harbor itself starts the containers (sandbox.harbor), so Harbor decides which features they can
	// have.
	rented bool
}

// take removes a key and returns its value, or nil.
func (t *table) take(key string) any {
	value := t.values[key]
	delete(t.values, key)
	return value
}

func (t *table) skip(keys ...string) {
	for _, key := range keys {
		t.take(key)
	}
}

func (t *table) fail(err error) { t.err = cmp.Or(t.err, err) }

func (t *table) bad(key string, value any, want string) {
	t.fail(fmt.Errorf("%s%s is %.40q, and must be %s", t.prefix, key, fmt.Sprint(value), want))
}

// refuse records the error that a key of task.toml asks for a feature that focus does not have.
func (t *table) refuse(key, what string) {
	t.fail(unsupported(fmt.Sprintf("%s (%s%s)", what, t.prefix, key)))
}

// needRented records the error that a key of task.toml asks for a feature that only sandbox.harbor has, unless the job
// uses that.
func (t *table) needRented(key, what string) {
	if !t.rented {
		t.fail(needsRented(fmt.Sprintf("%s (%s%s)", what, t.prefix, key)))
	}
}

// valueOf reads a key that must have the type T.
func valueOf[T any](t *table, key, want string) T {
	value := t.take(key)
	typed, ok := value.(T)
	if !ok && value != nil {
		t.bad(key, value, want)
	}
	return typed
}

func (t *table) text(key string) string { return valueOf[string](t, key, "a text") }

func (t *table) section(key string) *table {
	return t.addSection(key, valueOf[map[string]any](t, key, "a table"))
}

func (t *table) addSection(key string, values map[string]any) *table {
	section := &table{prefix: t.prefix + key + ".", values: values, rented: t.rented}
	t.sections = append(t.sections, section)
	return section
}

// listOf reads a list whose items must have the type T.
func listOf[T any](t *table, key, want string) (list []T) {
	if typed, ok := t.values[key].([]T); ok {
		// The TOML decoder gives this type to a list that is written with [[key]].
		t.skip(key)
		return typed
	}
	for _, item := range valueOf[[]any](t, key, want) {
		typed, ok := item.(T)
		if !ok {
			t.bad(key, item, want)
		}
		list = append(list, typed)
	}
	return list
}

func (t *table) sectionList(key string) (sections []*table) {
	for _, values := range listOf[map[string]any](t, key, "a list of tables") {
		sections = append(sections, t.addSection(key, values))
	}
	return sections
}

// number reads a number of at least 0.
func (t *table) number(key string, otherwise float64) float64 {
	value := t.take(key)
	if value == nil {
		return otherwise
	}
	n, err := strconv.ParseFloat(strings.TrimSpace(fmt.Sprint(value)), 64)
	if err != nil || math.IsNaN(n) || n < 0 {
		t.bad(key, value, "a number of at least 0")
		return otherwise
	}
	return n
}

// timeLimit reads a time limit in seconds from task.toml. It refuses 0, with which Harbor would end the work at once.
func (t *table) timeLimit(key string, otherwise time.Duration) time.Duration {
	if t.values[key] == nil {
		return otherwise
	}
	n := t.number(key, 0)
	if n == 0 {
		t.bad(key, n, "seconds above 0")
	}
	return seconds(n)
}

func (t *table) flag(key string, otherwise bool) bool {
	value := t.take(key)
	if value == nil {
		return otherwise
	}
	switch strings.ToLower(fmt.Sprint(value)) {
	case "1", "true", "t", "yes", "y", "on":
		return true
	case "0", "false", "f", "no", "n", "off":
		return false
	}
	t.bad(key, value, "true or false")
	return otherwise
}

// user reads the key `user` of task.toml, which is a name or a number.
func (t *table) user() string {
	if id, ok := t.values["user"].(int64); ok {
		t.skip("user")
		return strconv.FormatInt(id, 10)
	}
	return t.text("user")
}

// firstError returns the first error of the table, or else of its sections.
func (t *table) firstError() error {
	err := t.err
	for _, section := range t.sections {
		err = cmp.Or(err, section.firstError())
	}
	return err
}

// unknownKeys returns the full names of the keys that were not read.
func (t *table) unknownKeys() (keys []string) {
	for _, key := range slices.Sorted(maps.Keys(t.values)) {
		keys = append(keys, t.prefix+key)
	}
	for _, section := range t.sections {
		keys = append(keys, section.unknownKeys()...)
	}
	return keys
}
