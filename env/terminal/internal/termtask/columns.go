package termtask

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/tidwall/gjson"
)

// columns reads the columns of a row, whose names may be in upper or lower case. It keeps the first error.
type columns struct {
	values map[string]gjson.Result
	err    error
}

func columnsOf(row []byte) *columns {
	c := &columns{values: map[string]gjson.Result{}}
	// The values share the memory of the row, which never changes. A copy would be costly, because the row can hold a
	// whole task folder.
	for name, v := range gjson.Parse(unsafe.String(unsafe.SliceData(row), len(row))).ForEach {
		// A table has every column in every row, so null and "" mean that this row lacks it.
		if v.Type != gjson.Null && v.Raw != `""` {
			c.values[strings.ToLower(strings.TrimSpace(name.Str))] = v
		}
	}
	return c
}

func (c *columns) get(name string) gjson.Result { return c.values[strings.ToLower(name)] }

func (c *columns) has(name string) bool { return c.get(name).Exists() }

func (c *columns) refuse(name, want string) {
	c.err = cmp.Or(c.err, fmt.Errorf("%s is %.40s, and must be %s", name, c.get(name).Raw, want))
}

// decoded returns the list or object in a column. Some data sets store it as a JSON string, as SWE-bench does with
// FAIL_TO_PASS.
func (c *columns) decoded(name string) gjson.Result {
	v := c.get(name)
	if v.Type == gjson.String && gjson.Valid(v.Str) {
		return gjson.Parse(v.Str)
	}
	return v
}

func (c *columns) text(name string) string {
	if c.has(name) && c.get(name).Type != gjson.String {
		c.refuse(name, "a text")
	}
	return c.get(name).Str
}

// script returns the shell script in a column, without the line ends of Windows, which bash takes for a part of a word.
func (c *columns) script(name string) string {
	return strings.TrimSpace(strings.ReplaceAll(c.text(name), "\r\n", "\n"))
}

func (c *columns) list(name string) (texts []string) {
	v := c.decoded(name)
	for _, entry := range v.Array() {
		if !v.IsArray() || entry.Type != gjson.String {
			c.refuse(name, "a list of texts")
		}
		texts = append(texts, entry.Str)
	}
	return texts
}

func (c *columns) seconds(name string, otherwise time.Duration) time.Duration {
	if !c.has(name) {
		return otherwise
	}
	n, err := strconv.ParseFloat(strings.TrimSpace(c.get(name).String()), 64)
	if err != nil || seconds(n) == 0 {
		c.refuse(name, "a number of seconds above 0")
	}
	return seconds(n)
}

// seconds converts a time limit in seconds to a duration. It returns 0 for a number that is not above 0.
func seconds(n float64) time.Duration {
	if n > 0 {
		return time.Duration(min(n, 1e9) * float64(time.Second))
	}
	return 0
}
