package contexts_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	contexts "focus/context"
)

// byPointer has a method that is missing in a struct that embeds it by value.
type byPointer struct{ contexts.Manager }

func (*byPointer) CompactsOnOverflow() bool { return true }

type onlyCompact struct{ contexts.Manager }

func (onlyCompact) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{}, contexts.ErrDeclined
}

func TestAsLooksThroughEachKindOfWrapper(t *testing.T) {
	_, ok := contexts.As[contexts.OverflowCompactor](struct{ byPointer }{byPointer{contexts.Base{}}})
	assert.True(t, ok, "a method with a pointer receiver")

	_, ok = contexts.As[contexts.OverflowCompactor](struct {
		contexts.Manager
		contexts.Compactor
	}{contexts.Base{}, struct{ contexts.Compactor }{contexts.KeepRecent{}}})
	assert.True(t, ok, "an embedded Compactor")

	loop := &struct{ contexts.Manager }{}
	loop.Manager = loop
	_, ok = contexts.As[contexts.OverflowCompactor](loop)
	assert.False(t, ok, "a value that wraps itself")

	_, ok = contexts.CompactorOf(onlyCompact{})
	assert.False(t, ok, "no ShouldCompact")
}
