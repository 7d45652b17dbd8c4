package cli

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/host/release"
)

func TestAPythonPackageOfAnotherVersionIsRefused(t *testing.T) {
	for _, args := range [][]string{
		{"job", "--package-version=0.0.1", os.DevNull},
		{"inspect", "--package-version=99.0.0", t.TempDir()},
		{"run", "--python", os.DevNull}, // the releases up to 0.8.0 name no version
	} {
		code, _, errs := focus(t, args...)
		assert.Equal(t, ExitRefused, code, args)
		assert.Regexp(t, release.Number+": install both together", errs, args)
	}
	code, _, errs := focus(t, "version", "--package-version="+release.Number)
	assert.Equal(t, ExitDone, code, errs)
}
