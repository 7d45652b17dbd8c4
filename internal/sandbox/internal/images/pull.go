package images

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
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
		return saved(reference)
	}
	ref, err := name.ParseReference(reference)
	if err != nil || strings.HasPrefix(reference, "-") {
		return Source{}, fmt.Errorf("%w: %q is no name of an image, such as python:3.12", ErrImage, reference)
	}
	return Source{Name: reference, Key: reference, names: []string{reference}, fetch: func(ctx context.Context, s *Store, scratch string) (v1.Image, error) {
		if b, held, ok := findLocal(ctx, reference); ok {
			return b.export(ctx, s, held, scratch)
		}
		if strings.HasPrefix(reference, "localhost/") {
			return nil, fmt.Errorf("%w: neither buildah, podman nor docker holds it", ErrImage)
		}
		return pull(ctx, ref)
	}}, nil
}

func saved(path string) (Source, error) {
	info, err := os.Stat(path)
	whole, err2 := filepath.Abs(path)
	if err := errors.Join(err, err2); err != nil {
		return Source{}, fmt.Errorf("%w: %w", ErrImage, err)
	}
	return Source{Name: path, Key: fmt.Sprint(whole, " ", info.Size(), " ", info.ModTime().UnixNano()), fetch: func(context.Context, *Store, string) (v1.Image, error) {
		image, err := tarball.ImageFromPath(whole, nil)
		if err != nil {
			return nil, fmt.Errorf("%w: it is no file of `docker save` with one image: %w", ErrImage, err)
		}
		return image, nil
	}}, nil
}

func pull(ctx context.Context, ref name.Reference) (v1.Image, error) {
	image, err := remote.Image(ref, remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain), remote.WithPlatform(v1.Platform{OS: "linux", Architecture: runtime.GOARCH}))
	if answer, ok := errors.AsType[*transport.Error](err); ok {
		switch answer.StatusCode {
		case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
			return nil, fmt.Errorf("%w: %w. Check the name, or run `docker login %s`", ErrImage, err, ref.Context().RegistryStr())
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w. Without a way to this registry, name another image in sandbox.replace", err)
	}
	return image, nil
}
