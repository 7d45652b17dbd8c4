package view

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

// fill gives each exported field another value, also a field that is added later.
func fill(t *testing.T, v reflect.Value, count *int) {
	*count++
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(t, field, count)
		}
	case v.Kind() == reflect.Bool:
		v.SetBool(*count%3 == 0)
	case v.Kind() == reflect.String:
		v.SetString(fmt.Sprint(*count))
	case v.CanInt():
		v.SetInt(int64(*count))
	case v.CanFloat():
		v.SetFloat(float64(*count))
	default:
		t.Fatalf("fill has no value of the type %s", v.Type())
	}
}

func TestPackingLosesNoField(t *testing.T) {
	part := &dataset.Part{Rollouts: make([]dataset.Entry, 4), Trees: make([]dataset.TreeEntry, 2)}
	for i := range part.Rollouts {
		fill(t, reflect.ValueOf(&part.Rollouts[i]).Elem(), new(100*i))
	}
	require.Equal(t, part, pack(part).whole())
}

func TestRolloutsShareWhatIsNoNumber(t *testing.T) {
	reward := func(task, member int) float64 { return float64(task*member) / 7 }
	run, err := dataset.Read(made(t, viewtest.Run{ID: "0123456789", Tasks: 5, Size: 4, Reward: reward}))
	require.NoError(t, err)
	parts, err := run.Indexes()
	require.NoError(t, err)
	p := pack(parts[0])
	require.Equal(t, parts[0], p.whole())
	require.Len(t, p.rests, 2, "the successes, and the others")
	groups := slices.Collect(groupsOf([]*packed{p}, dataset.Query{}))
	require.Len(t, groups, 5)
	require.Nil(t, groups[0].Part, "a table would keep each rollout unpacked")
}
