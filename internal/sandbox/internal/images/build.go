package images

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"focus/internal/text/lazyregexp"
)

// Build is an image to build.
type Build struct {
	// Context has the files, and Dockerfile is the name of one of them. Default: Dockerfile.
	Context    fs.FS
	Dockerfile string
	// Target is the stage to build. Default: the last. Each of Args is NAME=value.
	Target string
	Args   []string
	// For says whose image it is, such as "task hello". Notices show it in place of a hash.
	For string
}

// Recipe is a build that has been read.
type Recipe struct {
	Build
	Source
	text string
}

// fromLine finds the image and the name of a stage. A line of Python or SQL in a script has more words, or no capitals.
var fromLine = lazyregexp.New(`(?m)^([ \t]*FROM[ \t]+(?:--\S+[ \t]+)*)([^\s;]+)((?:[ \t]+(?i:AS)[ \t]+(\S+))?[ \t\r]*)$`)

// ReplacedInDockerfile returns a Dockerfile with other images after FROM.
func ReplacedInDockerfile(text string, replace map[string]string) string {
	text, _ = replaceImages(text, replace)
	return text
}

// replaceImages also returns the images that the result names.
func replaceImages(text string, replace map[string]string) (_ string, names []string) {
	stages := map[string]bool{"scratch": true}
	text = fromLine.ReplaceAllStringFunc(text, func(line string) string {
		part := fromLine.FindStringSubmatch(line)
		prefix, image := part[1], part[2]
		suffix, stage := part[3], part[4]
		// After "FROM python AS build", the line "FROM build" names that stage and no image.
		if !stages[strings.ToLower(image)] {
			image = Replaced(image, replace)
			names = append(names, image)
		}
		stages[strings.ToLower(stage)] = true
		return prefix + image + suffix
	})
	return text, names
}

// Read replaces the images after FROM, and names the build by its content.
func Read(b Build, replace map[string]string) (*Recipe, error) {
	text, err := fs.ReadFile(b.Context, cmp.Or(b.Dockerfile, "Dockerfile"))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrImage, err)
	}
	r := &Recipe{Build: b}
	r.text, r.names = replaceImages(string(text), replace)
	hash := sha256.New()
	_, _ = fmt.Fprintf(hash, "%q %q %q", r.text, b.Target, b.Args)
	buffer := make([]byte, 32<<10)
	err = r.walk(func(name string, mode fs.FileMode, content io.Reader) error {
		sum := sha256.New()
		_, err := io.CopyBuffer(sum, content, buffer)
		_, _ = fmt.Fprintf(hash, "%q %d %x", name, mode, sum.Sum(nil))
		return err
	})
	r.Key = fmt.Sprintf("localhost/focus-build:%.16x", hash.Sum(nil))
	r.Name = r.Key
	r.owner = b.For
	r.fetch = r.build
	return r, err
}

// walk visits the context. The content of a link is its target.
func (r *Recipe) walk(visit func(name string, mode fs.FileMode, content io.Reader) error) error {
	return fs.WalkDir(r.Context, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		switch {
		case err != nil:
			return err
		case e.Type().IsRegular():
			content, err := r.Context.Open(name)
			if err != nil {
				return err
			}
			return errors.Join(visit(name, info.Mode(), content), content.Close())
		case e.Type()&fs.ModeSymlink != 0:
			target, err := fs.ReadLink(r.Context, name)
			if err != nil {
				return err
			}
			return visit(name, info.Mode(), strings.NewReader(target))
		case e.IsDir():
			return visit(name, info.Mode(), strings.NewReader(""))
		}
		return nil
	})
}

// write puts the context and the Dockerfile into a folder.
func (r *Recipe) write(dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	err = r.walk(func(name string, mode fs.FileMode, content io.Reader) error {
		name = filepath.Join("context", name)
		switch {
		case mode.IsDir():
			return errors.Join(root.Mkdir(name, 0o700), root.Chmod(name, mode.Perm()|0o700))
		case mode.IsRegular():
			file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
			if err != nil {
				return err
			}
			_, err = io.Copy(file, content)
			return errors.Join(err, file.Chmod(mode.Perm()), file.Close())
		}
		target, _ := io.ReadAll(content) // it is in memory
		return root.Symlink(string(target), name)
	})
	return errors.Join(err, root.WriteFile("Dockerfile", []byte(r.text), 0o600), root.Close())
}

// Make lets a builder make the image under a tag, unless it has that. scratch is an empty folder.
func (r *Recipe) Make(ctx context.Context, b Builder, tag, scratch string) error {
	if _, err := b.inspect(ctx, tag); err == nil {
		return nil
	}
	if err := r.write(scratch); err != nil {
		return err
	}
	args := []string{"build", "--force-rm", "--tag=" + tag, "--file=" + filepath.Join(scratch, "Dockerfile")}
	if b != "docker" {
		args = append(args, "--format=docker", "--layers=false") // the other format ignores SHELL
	}
	if r.Target != "" {
		args = append(args, "--target="+r.Target)
	}
	for _, arg := range r.Args {
		if strings.Contains(arg, "=") { // a name alone would take its value from the host
			args = append(args, "--build-arg="+arg)
		}
	}
	_, err := b.run(ctx, append(args, filepath.Join(scratch, "context"))...)
	if err != nil && ctx.Err() == nil {
		// A base image that cannot be pulled just now is no fault of the Dockerfile.
		return cmp.Or(OfProgram(err), b.ownFault(err), fmt.Errorf("%w: %w", ErrImage, err))
	}
	return err
}

// build leaves only the base images in the builder, whose storage has no bound.
func (r *Recipe) build(ctx context.Context, s *Store, scratch string, use func(v1.Image) error) error {
	all := Builders()
	if len(all) == 0 {
		return fmt.Errorf("%w: a Dockerfile needs buildah, podman or docker. Install one", ErrImage)
	}
	b := all[0]
	tag := r.Key + "-" + rand.Text()
	if len(r.names) > 0 {
		// A base image that is only local can be used only by the builder that holds it.
		holder, _, _ := findLocal(ctx, r.names[0])
		b = cmp.Or(holder, b)
	}
	err := s.outageOf(r.registry(ctx, b)).await(ctx, func() error {
		dir, err := os.MkdirTemp(scratch, "try")
		if err != nil {
			return err
		}
		defer func() { _ = s.Remove(dir) }() // or with scratch
		return r.Make(ctx, b, tag, dir)
	})
	if err != nil {
		return err
	}
	defer func() { _, _ = b.run(context.WithoutCancel(ctx), "rmi", tag) }() // it only takes space
	held, err := b.inspect(ctx, tag)
	if err != nil {
		return err
	}
	image, err := b.export(ctx, s, held, scratch)
	if err != nil {
		return err
	}
	return use(image)
}

// registry returns the registry of the first base image that the builder lacks. If there is none, the build waits
// alone.
func (r *Recipe) registry(ctx context.Context, b Builder) string {
	for _, base := range r.names {
		ref, err := name.ParseReference(base)
		if err != nil || strings.HasPrefix(base, "localhost/") {
			continue
		}
		if _, err := b.inspect(ctx, base); err != nil {
			return ref.Context().RegistryStr()
		}
	}
	return r.Key
}
