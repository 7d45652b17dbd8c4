package dataset

import (
	"testing"

	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/stretchr/testify/require"
)

// Bytes that make the Arrow reader panic are reported as damage. Their hash can
// be right if somebody wrote them on purpose.
func TestAPanicOfTheArrowReaderIsDamage(t *testing.T) {
	dir := t.TempDir()
	write(t, config(t, dir), simple("a"))
	m, err := readManifest(dir)
	require.NoError(t, err)
	err = (&Run{Dir: dir, mem: memory.DefaultAllocator}).openShard(m.Shards[0], func(*ipc.Reader, *meter) error { panic("slice bounds out of range") })
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, m.Shards[0].Name)
}

func TestAPanicOfTheCallerIsNotDamage(t *testing.T) {
	dir := t.TempDir()
	write(t, config(t, dir), simple("a"))
	run, err := Read(dir)
	require.NoError(t, err)
	require.PanicsWithValue(t, "a fault of the caller", func() {
		for range run.Nodes() {
			panic("a fault of the caller")
		}
	})
}
