package jinja_test

import (
	"testing"

	"focus/internal/testkit/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.CollectLess()
	m.Run()
}
