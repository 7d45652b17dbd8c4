package images

import (
	"errors"
	"path/filepath"
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
)

// The texts are those of buildah 1.28 in containers of podman.
func TestABuilderInAContainer(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the builder is a shell script")
	}
	const (
		onOverlay = `echo "Error: 'overlay' is not supported over overlayfs, a mount_program is required" >&2; exit 125`
		noCgroups = `echo 'runc create failed: unable to start container process: unable to apply cgroup configuration: mkdir /sys/fs/cgroup/cpuset/a: read-only file system' >&2; exit 1`
	)
	for _, c := range []struct {
		name, build          string
		stopsJob, isOfRecipe bool
	}{
		{name: "vfs works on an overlay", build: `[ $1 = --storage-driver=vfs ] && exit; ` + onOverlay},
		{name: "no driver works", build: onOverlay, stopsJob: true},
		{name: "no step can run", build: noCgroups, stopsJob: true},
		{name: "a step fails", build: `echo 'Error: building at STEP "RUN false": exit status 1' >&2; exit 1`, isOfRecipe: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			builder := filepath.Join(t.TempDir(), "buildah")
			slowtest.WriteExecutable(t, builder, "#!/bin/sh\n[ $1 = inspect ] && exit 1\n"+c.build)
			recipe, err := Read(Build{Context: fstest.MapFS{"Dockerfile": {Data: []byte("FROM scratch")}}}, nil)
			require.NoError(t, err)

			err = recipe.Make(t.Context(), Builder(builder), "tag", t.TempDir())

			require.Equal(t, c.stopsJob || c.isOfRecipe, err != nil, "%v", err)
			assert.Equal(t, c.isOfRecipe, errors.Is(err, ErrImage))
			assert.Equal(t, c.stopsJob, err != nil && blame.Of(err) == blame.Job)
		})
	}
}
