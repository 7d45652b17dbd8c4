package sandbox_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
)

func TestManyFilesReplaceWhatIsThere(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sh(t, b, "mkdir -p /in/kept /in/folder; cd /in; echo old >/tmp/target; touch kept/old file; ln -s /tmp/target link; mkfifo pipe")
	files := fstest.MapFS{
		"kept/new": {Mode: 0o666}, "file": {Mode: fs.ModeDir | 0o777},
		"folder": {Data: []byte("1"), Mode: 0o644}, "link": {Data: []byte("2"), Mode: 0o644}, "pipe": {Data: []byte("3"), Mode: 0o644},
	}
	// These fill more than one call, first by their bytes and then by their number.
	for i := range 3 {
		files[fmt.Sprint("large/", i)] = &fstest.MapFile{Data: bytes.Repeat([]byte{'a' + byte(i)}, 400_000), Mode: 0o644}
	}
	for i := range 510 {
		files[fmt.Sprint("small/", i)] = &fstest.MapFile{Data: fmt.Appendln(nil, i), Mode: 0o644}
	}
	require.NoError(t, b.PutAll(t.Context(), "/in", files))
	require.Equal(t, "123old\nnew old\n666\n777\n", sh(t, b, "cat folder link pipe /tmp/target; echo $(ls kept); stat -c %a kept/new file"))
	require.Equal(t, "510\n509\n400000\n", sh(t, b, "cat small/* | wc -l; cat small/509; tr -dc c <large/2 | wc -c"))

	err := b.PutAll(t.Context(), "/tmp/target/below", fstest.MapFS{"a": {}})
	require.ErrorIs(t, err, sandbox.ErrRefused)
}
