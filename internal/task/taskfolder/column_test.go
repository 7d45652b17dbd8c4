package taskfolder

import (
	"encoding/json"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

// The reader of encoding/json says what a row holds.
func TestContentsOfSeveralPieces(t *testing.T) {
	filler := strings.Repeat("a", pieceBytes-2)
	for _, c := range []struct {
		name, content string
		text          bool
	}{
		{"a character at the end of a piece", filler + "😀ä\n\"\\<\u2028", true},
		{"exactly one piece", filler + "ä", true},
		{"escapes in each piece", strings.Repeat("a line\n", pieceBytes/3), true},
		{"a late byte that is not UTF-8", filler + "aaa\xff", false},
		{"a cut character at the end", filler + "a\xc3", false},
		{"a few zeros", "\x00\x00", true},
		{"many zeros", strings.Repeat("\x00", pieceBytes+1), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			row, err := Row(writeFolder(t, map[string]string{"a": c.content, "task.yaml": "instruction: a"}))
			require.NoError(t, err)
			column := gjson.GetBytes(row, Column).Raw
			var written []struct {
				Text   string
				Base64 []byte
			}
			require.NoError(t, json.Unmarshal([]byte(column), &written))
			assert.Equal(t, c.text, written[0].Base64 == nil)
			assert.True(t, c.content == written[0].Text+string(written[0].Base64))

			files, err := Open(column)
			require.NoError(t, err)
			got, err := fs.ReadFile(files, "a")
			require.NoError(t, err)
			assert.True(t, c.content == string(got))
		})
	}
}

func TestEscapesOfOtherWriters(t *testing.T) {
	for _, text := range []string{`a\ud83d\ude00b`, `\ud83d\u00e4`, `\ude00\ud83d`, `\u00E4\u0041`, `\"\\\/\b\f\n\r\t`} {
		t.Run(text, func(t *testing.T) {
			var want string
			require.NoError(t, json.Unmarshal([]byte(`"`+text+`"`), &want))
			require.NoError(t, iotest.TestReader(&unescaper{rest: escaped(text)}, []byte(want)))
		})
	}
	files, err := Open(`[{"path": "a", "text": null, "base64": "\/w=="}]`)
	require.NoError(t, err)
	require.Equal(t, "\xff", string(asMap(t, files)["a"].Data))
}

func TestATreeIsAFileSystem(t *testing.T) {
	files, err := Open(`[{"path": "d/e/b", "text": "1\n"}, {"path": "d/a", "base64": "/w=="}, {"path": "d-", "folder": true}, {"path": "d/l", "link": "e/b"}]`)
	require.NoError(t, err)
	require.NoError(t, fstest.TestFS(files, "d/e/b", "d/a", "d-", "d/l"))
}

func TestWithoutFiles(t *testing.T) {
	assert.Equal(t, `{"a":1,"task_folder":[],"b":2}`, string(WithoutFiles([]byte(`{"a":1,"task_folder":[{"path":"a"}],"b":2}`))))
	assert.Equal(t, `{"a":1}`, string(WithoutFiles([]byte(`{"a":1}`))))
}

func FuzzOpen(f *testing.F) {
	f.Add(`[{"path": "d/a", "text": "\ud83d\n", "base64": "/w=="}, {"path": "l", "link": "d"}]`)
	f.Fuzz(func(t *testing.T, column string) {
		if files, err := Open(column); err == nil {
			asMap(t, files)
		}
	})
}

// asMap reads all but the folders.
func asMap(t *testing.T, files fs.FS) fstest.MapFS {
	all := fstest.MapFS{}
	require.NoError(t, fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		require.NoError(t, err)
		all[name] = &fstest.MapFile{Mode: info.Mode()}
		if e.Type() == fs.ModeSymlink {
			target, err := fs.ReadLink(files, name)
			all[name].Data = []byte(target)
			return err
		}
		content, err := fs.ReadFile(files, name)
		all[name].Data = append(all[name].Data, content...)
		return err
	}))
	return all
}
