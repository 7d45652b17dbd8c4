package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/tidwall/gjson"

	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
)

// Builder is the name of a program that builds and holds images.
type Builder string

// Builders returns the image builders that are installed, the preferred one first.
func Builders() (found []Builder) {
	for _, b := range []Builder{"buildah", "podman", "docker"} {
		if _, err := exec.LookPath(string(b)); err == nil {
			found = append(found, b)
		}
	}
	return found
}

func (b Builder) run(ctx context.Context, args ...string) ([]byte, error) {
	out, err := b.runWith(ctx, nil, args)
	// In a container, the storage of buildah and podman lies on an overlay. Only their driver vfs works there.
	if err != nil && strings.Contains(err.Error(), "'overlay' is not supported over") {
		return b.runWith(ctx, []string{"--storage-driver=vfs"}, args)
	}
	return out, err
}

func (b Builder) runWith(ctx context.Context, flags, args []string) ([]byte, error) {
	var out, stderr bytes.Buffer
	c := exec.CommandContext(ctx, string(b), append(flags, args...)...)
	c.Stdout = &out
	c.Stderr = &stderr
	c.WaitDelay = 10 * time.Second
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	if err := c.Run(); err != nil {
		tail := func(text []byte) []byte { return bytes.TrimSpace(text[max(0, len(text)-1000):]) }
		return nil, errors.Join(ctx.Err(), fmt.Errorf("%s %s: %w: %s\n%s", b, args[0], err, tail(out.Bytes()), tail(stderr.Bytes())))
	}
	return out.Bytes(), nil
}

// cannotWork matches the line with which a builder says that it can build nothing here, or run no step. The words come
// from buildah 1.28 with runc, and from the client of Docker.
var cannotWork = lazyregexp.New(`(?m)^.*(unable to apply cgroup configuration|'overlay' is not supported over|Cannot connect to the Docker daemon).*$`)

// ownFault returns an error that stops the job if a build has failed for a fault of the builder, and else nil.
// Otherwise all tasks with a step RUN would be left out, and the job would go on with the rest.
func (b Builder) ownFault(err error) error {
	line := cannotWork.FindString(err.Error())
	if line == "" {
		return nil
	}
	return blame.Mark(blame.Job, fmt.Errorf("%s cannot build images here: %s\nIn a container without --privileged, install buildah and set "+
		"BUILDAH_ISOLATION=chroot, which isolates the steps of a Dockerfile less. Or let `focus work` run the tasks on another machine", b, line))
}

// localImage is an image that a builder holds.
type localImage struct {
	id, user string
	layers   []gjson.Result
}

func (b Builder) inspect(ctx context.Context, name string) (localImage, error) {
	out, err := b.run(ctx, "inspect", "--type=image", "--", name)
	field := func(path string) gjson.Result { return gjson.GetBytes(out, path) }
	if b == "buildah" {
		return localImage{field("FromImageID").Str, field("OCIv1.config.User").Str, field("OCIv1.rootfs.diff_ids").Array()}, err
	}
	return localImage{field("0.Id").Str, field("0.Config.User").Str, field("0.RootFS.Layers").Array()}, err
}

// User returns the user of an image, or nothing if the builder does not hold it.
func (b Builder) User(ctx context.Context, name string) string {
	held, _ := b.inspect(ctx, name)
	return held.user
}

// findLocal returns the first builder that holds an image.
func findLocal(ctx context.Context, name string) (Builder, localImage, bool) {
	for _, b := range Builders() {
		if held, err := b.inspect(ctx, name); err == nil && held.id != "" {
			return b, held, true
		}
	}
	return "", localImage{}, false
}

// localIDs returns a text that changes when a builder has another image under one of the names.
func localIDs(ctx context.Context, names []string) (ids string) {
	for _, name := range names {
		_, held, _ := findLocal(ctx, name)
		ids += held.id + " "
	}
	return ids
}

// export copies an image out of the builder, into a folder that must stay while the image is read.
func (b Builder) export(ctx context.Context, s *Store, held localImage, scratch string) (v1.Image, error) {
	if b == "docker" {
		file := filepath.Join(scratch, "image.tar")
		if _, err := b.run(ctx, "save", "-o", file, held.id); err != nil {
			return nil, err
		}
		return tarball.ImageFromPath(file, nil)
	}
	dir := filepath.Join(scratch, "oci")
	blobs := filepath.Join(dir, "blobs", "sha256")
	if err := os.MkdirAll(blobs, 0o700); err != nil {
		return nil, err
	}
	// The builder leaves out a layer whose file is there. So a large base is not copied for each task.
	for _, layer := range held.layers {
		if id, err := v1.NewHash(layer.Str); err == nil && exists(s.folder(id)) {
			_ = os.WriteFile(filepath.Join(blobs, id.Hex), nil, 0o600) // it only saves time
		}
	}
	args := []string{"save", "--quiet", "--uncompressed", "--format=oci-dir", "-o", dir, held.id}
	if b == "buildah" {
		args = []string{"push", "--quiet", "--disable-compression", held.id, "oci:" + dir}
	}
	if _, err := b.run(ctx, args...); err != nil {
		return nil, err
	}
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return nil, err
	}
	list, err := index.IndexManifest()
	if err != nil || len(list.Manifests) != 1 {
		return nil, errors.Join(err, fmt.Errorf("%s has not written one image", b))
	}
	return index.Image(list.Manifests[0].Digest)
}

// Replaced returns the image to take in place of one.
func Replaced(name string, replace map[string]string) string {
	for _, key := range []string{name, strings.TrimSuffix(name, ":latest"), name + ":latest", "*"} {
		if other := replace[key]; other != "" {
			return other
		}
	}
	return name
}
