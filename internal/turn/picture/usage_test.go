package picture_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture"
	"focus/rollout"
)

type storedText string

func (s storedText) Bytes() ([]byte, error) { return []byte(s), nil }

func TestOnlyFilesThatNobodyUsesAreDeleted(t *testing.T) {
	dir := t.TempDir()
	hash := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	put := func(s *picture.Store, texts ...string) {
		for _, text := range texts {
			require.NoError(t, s.Put(rollout.Picture{SHA256: hash(text), File: storedText(text)}))
		}
	}
	left := func(names ...string) (found []string) {
		for _, name := range names {
			if _, err := os.Stat(filepath.Join(dir, picture.Folder, hash(name))); err == nil {
				found = append(found, name)
			}
		}
		return found
	}
	put(picture.NewStore(dir), "orphan", "recalled")
	mine := filepath.Join(dir, picture.Folder, "notes.txt")
	require.NoError(t, os.WriteFile(mine, nil, 0o600))

	s := picture.NewStore(dir)
	require.NoError(t, s.Track(5))
	require.EqualValues(t, len("recalled"), s.UsedIn(4, []string{hash("recalled"), hash("unknown")}))
	require.Zero(t, s.UsedIn(3, []string{hash("recalled")}), "a newer period has it")
	put(s, "old", "again", "asked", "attached")
	attached := s.Attach(rollout.Picture{SHA256: hash("attached")})
	data, err := os.ReadFile("../../../dataset/testdata/pictures/red.png")
	require.NoError(t, err)
	offloaded, err := picture.New(data)
	require.NoError(t, err)
	require.NoError(t, s.Offload(offloaded))
	all := []string{"orphan", "recalled", "old", "again", "asked", "attached", string(data)}

	require.NoError(t, s.DeleteBefore(4, os.Remove))
	require.Equal(t, all[1:], left(all...))

	s.Begin(6)
	put(s, "again")
	require.True(t, s.Has(hash("asked")))
	require.NoError(t, s.DeleteBefore(6, os.Remove))
	require.Equal(t, all[3:], left(all...))

	s.Begin(7)
	s.NoteReaders()
	require.Equal(t, map[int]int64{6: 10, 7: int64(len("attached") + len(data))}, s.Sizes())
	runtime.KeepAlive(attached)
	runtime.KeepAlive(offloaded)

	s.Begin(8)
	s.NoteReaders()
	require.NoError(t, s.DeleteBefore(8, os.Remove))
	require.Empty(t, left(all...))
	require.FileExists(t, mine)
}
