package training

import (
	"testing"

	"focus/internal/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.CollectLess()
	m.Run()
}
