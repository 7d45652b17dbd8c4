package harbor

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"focus/internal/sandbox/internal/images"
	"focus/internal/text/lazyregexp"
)

// DefaultImage is the image of tasks that name none, and the image of `reward: tests`.
const DefaultImage = "python:3.12"

// Environment describes a sandbox as a task of Harbor does.
type Environment struct {
	// Files is the folder environment, with a Dockerfile or a compose file. It can be nil.
	Files fs.FS
	// Section is the section environment of task.toml.
	Section map[string]any
	// Verifier says that it is a verifier's own. HasTests says that its image has the tests.
	Verifier, HasTests bool
}

// Definition is an [Environment] whose files are on the disk.
type Definition struct {
	Environment
	// Key is the same for the same files and image.
	Key    string
	folder string
}

// record has what the starts of one definition have shown.
type record struct {
	mu      sync.Mutex
	started bool
	refusal error
}

// hostTemplate matches a value that Harbor would take from the variables of the host: see harbor/utils/env.py.
var hostTemplate = lazyregexp.New(`^\$\{.*\}$`)

// Define writes the files of an environment, with the images that replace has for those that it names.
func (p *Provider) Define(e Environment) (*Definition, error) {
	d := &Definition{Environment: e}
	d.Section = map[string]any{}
	maps.Copy(d.Section, e.Section)
	if name, _ := d.Section["docker_image"].(string); name != "" {
		name = images.Replaced(name, p.replace)
		if strings.HasSuffix(name, ".tar") {
			return nil, fmt.Errorf("%w: %s is a file, and sandbox.harbor needs an image in a registry", images.ErrImage, name)
		}
		d.Section["docker_image"] = name
	}
	variables, _ := d.Section["env"].(map[string]string)
	for name, value := range variables {
		if hostTemplate.MatchString(value) {
			return nil, fmt.Errorf("%w: %s needs %s of the host, and a sandbox gets no variable of the host", images.ErrImage, name, value)
		}
	}
	hash := sha256.New()
	_, _ = fmt.Fprintf(hash, "%q", d.Section["docker_image"])
	err := p.walk(e.Files, func(name string, mode fs.FileMode, content []byte) error {
		_, _ = fmt.Fprintf(hash, "%q %d %x", name, mode, sha256.Sum256(content))
		return p.checkNoKey(name, content)
	})
	if err != nil {
		return nil, err
	}
	d.Key = fmt.Sprintf("focus-%.12x", hash.Sum(nil))
	d.folder = filepath.Join(p.bridge.folder, d.Key, "environment")
	p.writing.Lock()
	defer p.writing.Unlock()
	if _, err := os.Stat(d.folder); err != nil {
		if err := p.write(d); err != nil {
			return nil, errors.Join(err, os.RemoveAll(d.folder))
		}
	}
	d.Files = nil // a job can keep the definitions of many tasks
	return d, nil
}

// walk visits the files. The content of a link is its target.
func (p *Provider) walk(files fs.FS, visit func(name string, mode fs.FileMode, content []byte) error) error {
	if files == nil {
		return nil
	}
	return fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := e.Info()
		var content []byte
		switch {
		case err != nil:
		case e.Type().IsRegular():
			content, err = fs.ReadFile(files, name)
		case e.Type()&fs.ModeSymlink != 0:
			var target string
			target, err = fs.ReadLink(files, name)
			content = []byte(target)
		}
		if err != nil {
			return err
		}
		if e.Type().IsRegular() && path.Base(name) == "Dockerfile" {
			content = []byte(images.ReplacedInDockerfile(string(content), p.replace))
		}
		return visit(name, info.Mode(), content)
	})
}

var word = lazyregexp.New(`\w+`)

// checkNoKey refuses a compose file that names a secret variable of the host. Compose would put in its value, and
// a task could so read the key of the provider.
func (p *Provider) checkNoKey(name string, content []byte) error {
	if extension := path.Ext(name); extension != ".yaml" && extension != ".yml" && extension != ".env" {
		return nil
	}
	for _, variable := range word.FindAllString(string(content), -1) {
		if value := os.Getenv(variable); p.bridge.secrets.Hide(value) != value {
			return fmt.Errorf("%w: %s names the variable %s, which is a secret on this machine, and a sandbox gets no secret", images.ErrImage, name, variable)
		}
	}
	return nil
}

func (p *Provider) write(d *Definition) error {
	if err := os.MkdirAll(d.folder, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(d.folder)
	if err != nil {
		return err
	}
	err = p.walk(d.Files, func(name string, mode fs.FileMode, content []byte) error {
		switch {
		case mode.IsDir():
			return errors.Join(root.Mkdir(name, 0o700), root.Chmod(name, mode.Perm()|0o755))
		case mode.IsRegular():
			return errors.Join(root.WriteFile(name, content, 0o600), root.Chmod(name, mode.Perm()))
		case !filepath.IsLocal(path.Join(path.Dir(name), string(content))) || path.IsAbs(string(content)):
			// An environment that uploads the folder could follow the link, and send a file of this machine.
			return fmt.Errorf("%w: the link %s leads out of the folder of the environment", images.ErrImage, name)
		}
		return root.Symlink(string(content), name)
	})
	return errors.Join(err, root.Close())
}
