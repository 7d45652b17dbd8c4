package taskfolder

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/testkit/slowtest"
)

type entry struct {
	tar.Header
	content string
}

func plainFile(name, content string) entry {
	return entry{tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))}, content}
}

func special(kind byte, name, target string) entry {
	return entry{Typeflag: kind, Name: name, Linkname: target, Mode: 0o755}
}

// tarOf returns an archive. It ends early at an entry that is shorter than its header says.
func tarOf(t testing.TB, entries ...entry) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range entries {
		require.NoError(t, w.WriteHeader(&e.Header))
		_, err := io.WriteString(w, e.content)
		require.NoError(t, err)
	}
	_ = w.Close()
	return b.Bytes()
}

func gzipOf(t testing.TB, content []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(content)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return b.Bytes()
}

func archivedTask(prefix string) []entry {
	return []entry{
		plainFile(prefix+"task.toml", ""),
		plainFile(prefix+"instruction.md", "An earlier text."),
		plainFile(prefix+"instruction.md", "Write a."),
		plainFile(prefix+"tests/data", "\xff"),
		special(tar.TypeLink, prefix+"tests/hard", prefix+"tests/data"),
		special(tar.TypeSymlink, prefix+"tests/soft", "data"),
	}
}

func TestAnArchiveIsARow(t *testing.T) {
	comment := entry{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{"comment": "a"}}
	for _, c := range []struct {
		name    string
		archive []byte
	}{
		{"tar", tarOf(t, archivedTask("")...)},
		{"tar.gz", gzipOf(t, tarOf(t, archivedTask("")...))},
		{"names with a dot", tarOf(t, append(archivedTask("./"), special(tar.TypeDir, "./", ""))...)},
		{"one folder around all", tarOf(t, append(archivedTask("top/"), comment, special(tar.TypeDir, "top/", ""))...)},
	} {
		t.Run(c.name, func(t *testing.T) {
			text, err := ArchiveRow("set/a", bytes.NewReader(c.archive))
			require.NoError(t, err)
			assert.Equal(t, "set/a", gjson.GetBytes(text, "id").Str)
			files, err := Open(gjson.GetBytes(text, Column).Raw)
			require.NoError(t, err)
			assert.Equal(t, fstest.MapFS{
				"task.toml":      {Mode: 0o755},
				"instruction.md": {Mode: 0o755, Data: []byte("Write a.")},
				"tests/data":     {Mode: 0o755, Data: []byte("\xff")},
				"tests/hard":     {Mode: 0o755, Data: []byte("\xff")},
				"tests/soft":     {Mode: 0o755 | fs.ModeSymlink, Data: []byte("data")},
			}, asMap(t, files))
		})
	}
}

func TestABadArchiveIsRefused(t *testing.T) {
	slowtest.Mark(t)
	with := func(more ...entry) []byte { return tarOf(t, append(archivedTask(""), more...)...) }
	damaged := gzipOf(t, with())
	damaged[len(damaged)-8]++
	copies := slices.Repeat([]entry{special(tar.TypeLink, "b", "a")}, 128)
	for _, c := range []struct {
		name    string
		archive []byte
		want    string
	}{
		{"nothing", nil, "neither task.toml nor task.yaml"},
		{"a zip file", []byte("PK\x03\x04"), "no whole tar or tar.gz archive"},
		{"a wrong checksum", damaged, "checksum"},
		{"a file that is cut off", with(entry{tar.Header{Name: "a", Size: 9}, "1"}), "a: unexpected EOF"},
		{"a path above", with(plainFile("tests/../../a", "")), "below the folder"},
		{"an absolute path", with(plainFile("/a", "")), "below the folder"},
		{"a name that is not UTF-8", with(plainFile("\xff", "")), "UTF-8"},
		{"a long name", with(plainFile(strings.Repeat("a", 4097), "")), "at most 4096 bytes"},
		{"a file below a link", with(special(tar.TypeSymlink, "a", "/tmp"), plainFile("a/b/c", "")), "a/b/c lies below a"},
		{"a hard link to the host", with(special(tar.TypeLink, "a", "/etc/hostname")), "not in the archive"},
		{"a link to the host", with(special(tar.TypeSymlink, "tests/a", "/etc/hostname")), "outside the task's folder"},
		{"a pipe", with(special(tar.TypeFifo, "a", "")), "a is no plain file"},
		{"a large file", with(entry{Name: "a", Size: 1 << 40}), "more than 128 MiB"},
		{"many names of one file", with(append([]entry{plainFile("a", string(make([]byte, 1<<20)))}, copies...)...), "more than 128 MiB"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ArchiveRow("a", bytes.NewReader(c.archive))
			assert.ErrorContains(t, err, c.want)
		})
	}
	t.Run("too many entries", func(t *testing.T) {
		header := tarOf(t, plainFile("a", ""))[:512]
		var archive []io.Reader
		for range maxEntries + 1 {
			archive = append(archive, bytes.NewReader(header))
		}
		_, err := ArchiveRow("a", io.MultiReader(archive...))
		assert.ErrorContains(t, err, "more than 100000 entries")
	})
}

func FuzzArchiveRow(f *testing.F) {
	f.Add(tarOf(f, archivedTask("top/")...))
	f.Add(gzipOf(f, tarOf(f, archivedTask("")...)))
	f.Fuzz(func(t *testing.T, archive []byte) {
		text, err := ArchiveRow("a", bytes.NewReader(archive))
		if err != nil {
			return
		}
		_, err = Open(gjson.GetBytes(text, Column).Raw)
		require.NoError(t, err, "a row that was made must open")
	})
}
