package embedded_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/config/embedded"
)

type inner struct{ fmt.Stringer }

type hidden interface{ fmt.Stringer }

type named struct {
	time.Month
	other fmt.Stringer
}

func TestFind(t *testing.T) {
	for name, c := range map[string]struct {
		part fmt.Stringer
		want time.Duration
	}{
		"bare":                          {time.Second, time.Second},
		"an interface":                  {inner{time.Second}, time.Second},
		"a pointer to a wrapper":        {&inner{inner{time.Second}}, time.Second},
		"the concrete type":             {struct{ time.Duration }{time.Second}, time.Second},
		"an unexported type between":    {struct{ inner }{inner{time.Second}}, time.Second},
		"an unexported pointer between": {struct{ *inner }{&inner{time.Second}}, time.Second},
		"an unexported interface":       {struct{ hidden }{time.Second}, time.Second},
		"a field with a name":           {named{other: time.Second}, 0},
		"nothing inside":                {inner{}, 0},
		"a nil pointer":                 {(*inner)(nil), 0},
		"nil":                           {nil, 0},
	} {
		got, ok := embedded.Find[time.Duration](c.part)
		assert.Equal(t, c.want, got, name)
		assert.Equal(t, c.want != 0, ok, name)
	}
}
