package server

import (
	"testing"

	"go.uber.org/goleak"

	"focus/internal/testkit/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.CollectLess()
	goleak.VerifyTestMain(m)
}
