package sandboxtest

import (
	"context"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"focus/internal/sandbox"
)

// NeedLandlock skips the test on a machine without Landlock. It asks the kernel, so that no fault of package sandbox
// looks like a reason to skip.
func NeedLandlock(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has Landlock")
	}
	const createRuleset, askVersion = 444, 1
	if _, _, errno := syscall.Syscall(createRuleset, 0, 0, askVersion); errno != 0 {
		t.Skip("this machine has no Landlock: ", errno)
	}
}

// NewForCode is [sandbox.NewForCode], unless FOCUS_TEST_LANDLOCK asks for Landlock. Its value is the newest ABI to use,
// with ",same-user" after it to keep the user id.
func NewForCode(ctx context.Context, c sandbox.Config) (*sandbox.Host, error) {
	text, sameUser := strings.CutSuffix(os.Getenv("FOCUS_TEST_LANDLOCK"), ",same-user")
	if text == "" {
		return sandbox.NewForCode(ctx, c)
	}
	abi, err := strconv.Atoi(text)
	if err != nil {
		return nil, err
	}
	return sandbox.NewLandlock(ctx, c, sandbox.LandlockOptions{MaxABI: abi, SameUser: sameUser})
}
