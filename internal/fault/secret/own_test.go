package secret

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALogHidesWithheldValuesToo(t *testing.T) {
	t.Setenv("FOCUS_TEST_KEY", "own-key-0123456789")
	Withhold("FOCUS_TEST_KEY", "FOCUS_TEST_UNSET")
	require.Empty(t, os.Getenv("FOCUS_TEST_KEY"))
	require.Equal(t, "own-key-0123456789", Getenv("FOCUS_TEST_KEY"))
	ctx := With(t.Context(), "job-key-0123456789")
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	log := Log(ctx, file)
	_, err = io.WriteString(log, "a own-key-0123456789\nb job-key-0123456789\n")
	require.NoError(t, err)
	require.NoError(t, log.Close())
	text, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	require.Equal(t, "a "+Mask+"\nb "+Mask+"\n", string(text))
	require.Equal(t, "own-key-0123456789", Of(ctx).Hide("own-key-0123456789"), "the address of the viewer has its key")
}
