package sandboxtest

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/internal/images"
)

const programs = `bash sh basename cat chmod chown cmp cp cut date dirname env false find grep head id ln ls mkdir mktemp mv printenv
readlink rm rmdir sed seq sleep sort stat tail tar tee test timeout touch tr true uname wc whoami xargs`

// File is an entry of a layer.
type File struct {
	tar.Header
	Content string
}

// Layer returns a layer with these files.
func Layer(t testing.TB, files ...File) v1.Layer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		f.Size = int64(len(f.Content))
		require.NoError(t, w.WriteHeader(&f.Header))
		_, err := io.WriteString(w, f.Content)
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return static.NewLayer(b.Bytes(), types.DockerUncompressedLayer)
}

// hostFiles maps the paths of programs and libraries in the image to their paths on the host.
var hostFiles = sync.OnceValue(func() map[string]string {
	paths := map[string]string{}
	for program := range strings.FieldsSeq(programs) {
		if path, err := exec.LookPath(program); err == nil {
			paths["usr/bin/"+program] = path
		}
	}
	out, _ := exec.Command("ldd", slices.Collect(maps.Values(paths))...).Output() // it fails for a static program
	for _, found := range regexp.MustCompile(`(/\S+) \(0x`).FindAllStringSubmatch(string(out), -1) {
		paths[found[1][1:]] = found[1]
	}
	return paths
})

// Small returns an image with this machine's bash and basic programs, the users root and user, and /app. More layers lie on top.
func Small(t testing.TB, user string, more ...v1.Layer) v1.Image {
	t.Helper()
	files := []File{
		{Name: "app/", Mode: 0o755},
		{Name: "root/", Mode: 0o700},
		{Name: "tmp/", Mode: 0o1777},
		{Name: "home/user/", Mode: 0o755, Uid: 1000, Gid: 1000},
		{Name: "bin", Typeflag: tar.TypeSymlink, Linkname: "usr/bin"},
		{tar.Header{Name: "etc/passwd", Mode: 0o644}, "root:x:0:0::/root:/bin/bash\nuser:x:1000:1000::/home/user:/bin/bash\n"},
		{tar.Header{Name: "etc/group", Mode: 0o644}, "root:x:0:\nstaff:x:50:user\nuser:x:1000:\n"},
	}
	for _, path := range slices.Sorted(maps.Keys(hostFiles())) {
		content, err := os.ReadFile(hostFiles()[path])
		require.NoError(t, err)
		files = append(files, File{tar.Header{Name: path, Mode: 0o755}, string(content)})
	}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{WorkingDir: "/app", User: user, Env: []string{"PATH=/usr/local/bin:/usr/bin", "IMAGE=small"}},
	})
	require.NoError(t, err)
	image, err = mutate.AppendLayers(image, append([]v1.Layer{Layer(t, files...)}, more...)...)
	require.NoError(t, err)
	return image
}

// Image returns the path of a file with the image [Small].
func Image(t testing.TB) string {
	t.Helper()
	return save(t, "localhost/small:latest")
}

func save(t testing.TB, tag string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "small.tar")
	ref, err := name.NewTag(tag)
	require.NoError(t, err)
	require.NoError(t, tarball.WriteToFile(file, ref, Small(t, "")))
	return file
}

// Base returns the name under which buildah and podman hold the image [Small] during the test. It skips the test without them.
func Base(t testing.TB) string {
	t.Helper()
	if !slices.Contains(images.Builders(), "podman") {
		t.Skip("it needs podman")
	}
	tag := "localhost/focus-test:" + rand.Text()
	if out, err := exec.Command("podman", "load", "-q", "-i", save(t, tag)).CombinedOutput(); err != nil {
		t.Skipf("podman does not work: %v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("podman", "untag", tag, tag).Run() }) // other tests may use the same image
	return tag
}
