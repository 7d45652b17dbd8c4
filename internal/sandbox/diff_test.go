package sandbox_test

import (
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/task/filediff"
	"focus/internal/testkit/slowtest"
)

// imageWith returns an image that has these files, by their paths without the first slash.
func imageWith(t *testing.T, h *sandbox.Host, files map[string]string) sandbox.Image {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	var layer []sandboxtest.File
	for path, content := range files {
		layer = append(layer, sandboxtest.File{Name: path, Mode: 0o644, Content: content})
	}
	ref, err := name.ParseReference(server.Listener.Addr().String() + "/files")
	require.NoError(t, err)
	require.NoError(t, remote.Write(ref, sandboxtest.Small(t, "", sandboxtest.Layer(t, layer...))))
	image, err := h.Pull(t.Context(), ref.String())
	require.NoError(t, err)
	return image
}

// git apply is the oracle: after each command, the diffs must turn a copy on the host into the sandbox's files.
func TestDiffsApplyWithGit(t *testing.T) {
	slowtest.Mark(t)
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("there is no git")
	}
	h := host(t, sandbox.Config{})
	paths := []string{"app/a", "app/d/b", "app/d/c", "app/with blank", "app/é\"\t"}
	files := map[string]string{paths[0]: "1\n2\n3\n", paths[1]: "of the image", paths[2]: "x\r\ny\r\n", paths[3]: "-- a\n++ b\n"}
	mirror := t.TempDir()
	for path, content := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(mirror, path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(mirror, path), []byte(content), 0o644))
	}
	spec := sandbox.Spec{Image: imageWith(t, h, files)}
	b := open(t, h, spec)
	commands := []string{"seq N >'A'", "echo N >>'A'", "printf N >>'A'", "rm -f 'A'", "{ echo N; seq 2 40; } >'A'", "! test -f 'A' || cat 'A' 'A' >/tmp/f; ! test -f 'A' || cat /tmp/f >'A'"}
	rng := rand.New(rand.NewPCG(1, 0))
	for turn := range 40 {
		path := paths[rng.IntN(len(paths))]
		command := strings.NewReplacer("A", "/"+path, "N", fmt.Sprint(1+rng.IntN(60))).Replace(commands[rng.IntN(len(commands))])
		sh(t, b, command)
		unsaved, err := b.Diff(filediff.MaxRollout, "/none")
		require.NoError(t, err)
		saved, err := b.SnapshotWithDiffs(t.Context(), filediff.MaxRollout)
		require.NoError(t, err)
		require.Equal(t, patchOf(saved.Changes), patchOf(unsaved), command)
		if patch := patchOf(saved.Changes); patch != "" {
			git := exec.Command("git", "apply", "--whitespace=nowarn")
			git.Dir, git.Stdin = mirror, strings.NewReader(patch)
			git.Env = []string{"GIT_CEILING_DIRECTORIES=" + filepath.Dir(mirror)}
			out, err := git.CombinedOutput()
			require.NoError(t, err, "%s\n%s\n%s", command, patch, out)
		}
		want, code := try(t, b, "cat '/"+path+"' 2>/dev/null")
		got, err := os.ReadFile(filepath.Join(mirror, path))
		require.Equal(t, code == 0, err == nil, command)
		require.Equal(t, want, string(got), command)
		if turn%10 == 9 { // as after a resume, or in a branch
			b.Close()
			spec.From = saved.Name
			b = open(t, h, spec)
		}
	}

	// A file of the image is gone with its folder, so one with the same path is new.
	spec.From = ""
	b = open(t, h, spec)
	sh(t, b, "rm -r /app/d; mkdir /app/d")
	save(t, b)
	sh(t, b, "echo new >/app/d/b")
	changes, err := b.Diff(filediff.MaxRollout, "/none")
	require.NoError(t, err)
	require.Equal(t, "--- /dev/null\n+++ b/app/d/b\n@@ -0,0 +1,1 @@\n+new\n", patchOf(changes))
}

func patchOf(changes []sandbox.Change) (patch string) {
	for _, c := range changes {
		patch += c.Patch
	}
	return patch
}

func TestWhyADiffIsMissing(t *testing.T) {
	slowtest.Mark(t)
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	outside := filepath.Join(t.TempDir(), "of-the-host")
	require.NoError(t, os.WriteFile(outside, []byte("text\n"), 0o644))
	for _, c := range []struct{ name, command, want string }{
		{"binary", `printf 'a\0b' >f`, filediff.Binary},
		{"was binary", "echo a >f", filediff.Binary},
		{"only the mode", "chmod +x f", filediff.SameContent},
		{"Latin-1", `printf 'caf\xe9' >f`, filediff.NotUTF8},
		{"a huge file", "truncate -s 1G f", filediff.LargeFile},
		{"was huge", "rm f", filediff.LargeFile},
		{"empty", "touch f", filediff.Empty},
		{"a long diff", "seq 10000 >f", filediff.LargePatch},
		{"a short diff of a long file", "echo a >>f", ""},
		{"above the limit", "seq 1000 >>f", filediff.RolloutLimit},
		{"a link", "ln -s " + outside + " link", filediff.NotAFile},
		{"a pipe", "mkfifo pipe", filediff.NotAFile},
	} {
		t.Run(c.name, func(t *testing.T) {
			sh(t, b, c.command)
			s, err := b.SnapshotWithDiffs(t.Context(), 1000)
			require.NoError(t, err)
			require.Len(t, s.Changes, 1)
			require.Equal(t, c.want, s.Changes[0].Missing)
			require.Equal(t, c.want == "", s.Changes[0].Patch != "")
		})
	}
	sh(t, b, "mkdir -p build /tmp/home; for i in {1..60}; do echo a >build/$i; done; echo a >main; echo a >/tmp/home/log")
	changes, err := b.Diff(filediff.MaxRollout, "/tmp/home")
	require.NoError(t, err)
	require.Len(t, changes, filediff.MaxFiles+1)
	require.Equal(t, "/app/main", changes[filediff.MaxFiles-1].Path)
	require.Equal(t, sandbox.Change{Missing: filediff.ManyFiles}, changes[filediff.MaxFiles])
}

func TestOnlySomeLongFilesAreComparedAfterACommand(t *testing.T) {
	slowtest.Mark(t)
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sh(t, b, "for f in a b c d e; do printf '%0500000d\\n1\\n2\\n3\\n' 0 >$f; done; echo 1 >short")
	save(t, b)
	sh(t, b, "for f in *; do echo 4 >>$f; done")
	s, err := b.SnapshotWithDiffs(t.Context(), filediff.MaxRollout)
	require.NoError(t, err)
	var missing []string
	for _, c := range s.Changes {
		missing = append(missing, c.Missing)
	}
	require.Equal(t, []string{"", "", "", "", filediff.CommandLimit, ""}, missing)
}

func TestTheDiffsOfACommandShareTheLimit(t *testing.T) {
	slowtest.Mark(t)
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sh(t, b, "seq 150 >a; seq 150 >b") // each diff has about 700 bytes
	s, err := b.SnapshotWithDiffs(t.Context(), 1000)
	require.NoError(t, err)
	require.NotEmpty(t, s.Changes[0].Patch)
	require.Equal(t, sandbox.Change{Path: "/app/b", Missing: filediff.RolloutLimit}, s.Changes[1])
}
