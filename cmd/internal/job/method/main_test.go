package method

import (
	"os"
	"testing"

	"focus/internal/testkit/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.CollectLess()
	os.Exit(slowtest.WithQuickPython{M: m}.Run())
}
