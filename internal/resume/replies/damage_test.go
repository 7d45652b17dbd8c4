package replies

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// written returns the bytes of a log with three replies, and these replies.
func written(t testing.TB) ([]byte, []rollout.Completion) {
	dir := t.TempDir()
	l := open(t, dir)
	var want []rollout.Completion
	for seed := range int64(3) {
		want = append(want, ask(t, l.source(echoes()), "a", seed))
	}
	require.NoError(t, l.Close())
	b, err := os.ReadFile(filepath.Join(dir, "000000.log"))
	require.NoError(t, err)
	return b, want
}

// replayed opens a log with these bytes. It returns the number of replies that it still has,
// and what is lost. It fails if a reply is wrong.
func replayed(t testing.TB, dir string, b []byte, want []rollout.Completion) (int64, []Loss) {
	require.NoError(t, os.WriteFile(filepath.Join(dir, "000000.log"), b, 0o644))
	l, err := Open(dir, header)
	require.NoError(t, err)
	defer l.Close()
	l.Create = func(string) (io.WriteCloser, error) { return nil, os.ErrPermission } // write nothing
	src := l.source(echoes())
	for seed, c := range want {
		got := ask(t, src, "a", int64(seed))
		require.Equal(t, c.Tokens, got.Tokens)
		require.Equal(t, c.Logprobs, got.Logprobs)
	}
	return l.Counts().Replayed, l.Lost()
}

func TestEveryPrefixOfALogIsValid(t *testing.T) {
	whole, want := written(t)
	dir := t.TempDir()
	last := int64(0)
	for n := range len(whole) + 1 {
		got, _ := replayed(t, dir, whole[:n], want)
		require.GreaterOrEqual(t, got, last, "a longer prefix has at least as many replies")
		last = got
	}
	require.EqualValues(t, 3, last)
}

func TestEveryFlippedByteIsFound(t *testing.T) {
	whole, want := written(t)
	dir := t.TempDir()
	for at := range whole {
		b := bytes.Clone(whole)
		b[at] ^= []byte{1, 0x80, 0xff}[at%3]
		n, lost := replayed(t, dir, b, want)
		require.Less(t, n, int64(3), "byte %d", at)
		require.Len(t, lost, 1, "byte %d", at)
	}
}

// The damage happens after the log was opened.
func TestADamagedReplyIsAskedForAgain(t *testing.T) {
	whole, want := written(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "000000.log")
	require.NoError(t, os.WriteFile(file, whole, 0o644))
	l, reuses := open(t, dir), open(t, t.TempDir(), dir)
	b := bytes.Clone(whole)
	b[len(b)-1] ^= 1
	require.NoError(t, os.WriteFile(file, b, 0o644))
	require.Equal(t, want[2].Tokens, ask(t, l.source(echoes()), "a", 2).Tokens)
	require.Equal(t, want[1], ask(t, l.source(echoes()), "a", 1))
	require.Equal(t, Counts{Replayed: 1, Asked: 1}, l.Counts())
	require.NoError(t, l.Close())

	ask(t, reuses.source(echoes()), "a", 2)
	require.Equal(t, Counts{Asked: 1}, reuses.Counts())
}

func TestAnotherFormatIsRefused(t *testing.T) {
	dir := t.TempDir()
	b := appendFrame(nil, kindHeader, name{}, []byte(`{"format":2}`))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "000000.log"), b, 0o644))
	_, err := Open(dir, header)
	require.ErrorContains(t, err, "000000.log has format 2, but this focus reads format 1")
}

// Any bytes can be read, and what is found in them has a valid checksum.
func FuzzScan(f *testing.F) {
	whole, _ := written(f)
	f.Add(whole)
	f.Add(appendFrame(nil, kindHeader, name{}, []byte("null")))
	f.Fuzz(func(t *testing.T, b []byte) {
		end := int64(0)
		_, read := scan(bytes.NewReader(b), func(n name, p place) {
			k, got, _, ok := parseFrame(b[p.offset : p.offset+int64(p.size)])
			require.True(t, ok && k == p.kind && got == n)
			end = p.offset + int64(p.size)
		})
		require.LessOrEqual(t, end, read)
		require.LessOrEqual(t, read, int64(len(b)))
	})
}
