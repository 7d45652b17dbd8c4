package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"focus/internal/sandbox/internal/harbor"
	"focus/internal/sandbox/internal/images"
)

// ErrImage says that an image cannot be had, and another try would not help: it is unknown, needs a login, or does not build.
var ErrImage = images.ErrImage

// Build is an image to build.
type Build = images.Build

// Image is what a sandbox starts with. The zero value is the system folders of the host.
type Image struct {
	Name string
	// Env, Dir and the user apply to the commands in the sandbox. Default: a usual PATH, /app without an image and else
	// /, and root.
	Env       []string
	Dir, Home string
	UID, GID  uint32
	Groups    []uint32
	// Entrypoint and Cmd are what a container would start. A sandbox does not start them.
	Entrypoint, Cmd []string
	// ReadOnlyMounts is added to [Spec].ReadOnlyMounts.
	ReadOnlyMounts []string

	cached *images.Image
	// definition is nil unless the image is for a rented sandbox.
	definition *harbor.Definition
	// user is the USER of the Dockerfile. For a rented sandbox it is the user that replaces that.
	user string
}

// IsSystem reports whether it is the system folders of the host, or the image that a [Config].Command names itself.
func (i Image) IsSystem() bool { return i.Name == "" }

// folders returns the VOLUME folders and the WORKDIR of an image that was pulled. Docker makes those that are missing.
func (i Image) folders() []string {
	return append(slices.Sorted(maps.Keys(i.cached.Config.Volumes)), i.cached.Config.WorkingDir)
}

// Pull returns the image of a reference, or of a file of `docker save` whose name ends in .tar.
func (h *Host) Pull(ctx context.Context, reference string) (Image, error) {
	if h.isolation == Rented {
		return h.pullRented(reference)
	}
	reference = images.Replaced(reference, h.Replace)
	source, err := images.Named(reference)
	if err != nil {
		return Image{}, err
	}
	return h.once(ctx, source.Key, func() (Image, error) { return h.get(ctx, source) })
}

// Build returns the image of a Dockerfile. It is built again only if its files or a builder's base image have changed.
func (h *Host) Build(ctx context.Context, b Build) (Image, error) {
	recipe, err := images.Read(b, h.Replace)
	if err != nil {
		return Image{}, err
	}
	return h.once(ctx, recipe.Key, func() (Image, error) {
		if h.isolation == Rented {
			return h.buildRented(b)
		}
		if h.images != nil {
			return h.get(ctx, recipe.Source)
		}
		builder := h.builder()
		if builder == "" {
			return Image{}, fmt.Errorf("%w: a Dockerfile needs a sandbox.command that starts with podman or docker. Build the image, and name it in the task", ErrImage)
		}
		scratch, err := os.MkdirTemp(h.jobDir, "build")
		if err != nil {
			return Image{}, err
		}
		if err := errors.Join(recipe.Make(ctx, builder, recipe.Key, scratch), os.RemoveAll(scratch)); err != nil {
			return Image{}, err
		}
		return h.get(ctx, recipe.Source)
	})
}

// builder returns the program of the Command, if that holds images.
func (h *Host) builder() images.Builder {
	if name := filepath.Base(h.Command[0]); name == "podman" || name == "docker" {
		return images.Builder(h.Command[0])
	}
	return ""
}

// get brings an image into the cache, and takes the defaults of commands from its configuration.
func (h *Host) get(ctx context.Context, source images.Source) (image Image, err error) {
	image.Name = source.Name
	if h.images == nil {
		return h.getForCommand(ctx, image)
	}
	image.cached, err = h.images.Get(ctx, source)
	if err != nil {
		return image, err
	}
	c := image.cached.Config
	image.Env = slices.Clip(c.Env)
	image.Dir = c.WorkingDir
	image.Entrypoint = c.Entrypoint
	image.Cmd = c.Cmd
	image.user = c.User
	return h.As(ctx, image, image.user)
}

// getForCommand starts a sandbox, so that the command fetches the image.
func (h *Host) getForCommand(ctx context.Context, image Image) (Image, error) {
	box, err := h.Open(ctx, Spec{Image: image})
	if err != nil {
		return image, cmp.Or(images.OfProgram(err), err)
	}
	image.Dir = box.defaults.Dir
	box.Close()
	if h.builder() == "" {
		return image, nil
	}
	image.user = h.builder().User(ctx, image.Name)
	return h.As(ctx, image, image.user)
}

// once gets the image of a key at most once. An image that is refused is not asked for again either.
func (h *Host) once(ctx context.Context, key string, get func() (Image, error)) (Image, error) {
	return h.imagesByKey.Get(ctx, key, func() (Image, error) { return h.watchImage(get) }, func(err error) bool { return errors.Is(err, ErrImage) })
}
