package images

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// Named returns the source of a reference, or of a file of `docker save` whose name ends in .tar.
func Named(reference string) (Source, error) {
	if strings.HasSuffix(reference, ".tar") {
		return archiveSource(reference)
	}
	ref, err := name.ParseReference(reference)
	if err != nil || strings.HasPrefix(reference, "-") {
		return Source{}, fmt.Errorf("%w: %q is no name of an image, such as python:3.12", ErrImage, reference)
	}
	fetch := func(ctx context.Context, s *Store, scratch string, use func(v1.Image) error) error {
		if b, held, ok := findLocal(ctx, reference); ok {
			image, err := b.export(ctx, s, held, scratch)
			if err != nil {
				return err
			}
			return use(image)
		}
		if strings.HasPrefix(reference, "localhost/") {
			return fmt.Errorf("%w: neither buildah, podman nor docker holds it", ErrImage)
		}
		return s.outageOf(ref.Context().RegistryStr()).await(ctx, func() error { return pull(ctx, ref, use) })
	}
	return Source{Name: reference, Key: reference, names: []string{reference}, fetch: fetch}, nil
}

// archiveSource returns the source of a file of `docker save`. A file that has changed is another image.
func archiveSource(path string) (Source, error) {
	info, err := os.Stat(path)
	absolute, absErr := filepath.Abs(path)
	if err := errors.Join(err, absErr); err != nil {
		return Source{}, fmt.Errorf("%w: %w", ErrImage, err)
	}
	fetch := func(_ context.Context, _ *Store, _ string, use func(v1.Image) error) error {
		image, err := tarball.ImageFromPath(absolute, nil)
		if err != nil {
			return fmt.Errorf("%w: it is no file of `docker save` with one image: %w", ErrImage, err)
		}
		return use(image)
	}
	key := fmt.Sprint(absolute, " ", info.Size(), " ", info.ModTime().UnixNano())
	return Source{Name: path, Key: key, fetch: fetch}, nil
}

// pull calls use with an image of a registry. Its layers are downloaded during that call.
func pull(ctx context.Context, ref name.Reference, use func(v1.Image) error) error {
	registry := ref.Context().RegistryStr()
	watched := newWatchedTransport()
	defer watched.CloseIdleConnections()
	image, err := remote.Image(ref,
		remote.WithContext(ctx),
		remote.WithTransport(watched),
		remote.WithAuthFromKeychain(authn.DefaultKeychain),
		remote.WithPlatform(v1.Platform{OS: "linux", Architecture: runtime.GOARCH}),
	)
	found := err == nil
	if found {
		err = use(image)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	// An outage says nothing about the image, so it must not cost its task a row.
	if u := watched.outage(); u != nil {
		return gone(registry, u.error, u.retryAfter)
	}
	if answer, ok := errors.AsType[*transport.Error](err); ok {
		// The code counts with any status.
		if slices.ContainsFunc(answer.Errors, func(d transport.Diagnostic) bool { return d.Code == transport.TooManyRequestsErrorCode }) {
			return gone(registry, err, 0)
		}
		if !found && slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}, answer.StatusCode) {
			// The next try would get the same answer.
			return fmt.Errorf("%w: %w. Check the name, or run `docker login %s`", ErrImage, err, registry)
		}
	}
	if found {
		return err
	}
	return fmt.Errorf("%w. Without a way to this registry, name another image in sandbox.replace", err)
}
