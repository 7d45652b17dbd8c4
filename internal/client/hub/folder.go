package hub

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/internal/client/weightfiles"
	"focus/internal/fault/notice"
	"focus/internal/fault/suggest"
	"focus/internal/text/lazyregexp"
)

// Tokenizer returns the folder with the tokenizer, the chat template and the configuration
// of a model. The model is a folder or a name. progress gets a line about each long download, and
// the warnings if their channel is nil. It can be nil too. An adapter without a tokenizer has that of its base model.
func Tokenizer(ctx context.Context, model string, progress io.Writer, warnings *notice.Channel) (string, error) {
	connect := func() (*client, error) { return fromEnvironment(progress, warnings) }
	folder, err := find(ctx, model, nil, connect)
	if err != nil || exists(filepath.Join(folder, tokenizerFile)) {
		return folder, err
	}
	folders, err := withBase(ctx, folder, nil, connect)
	return folders.Of(tokenizerFile), err
}

// Checkpoint is [Tokenizer] for a folder that also has the weights. For an adapter it also gets the base model, which
// [Folders] then finds.
func Checkpoint(ctx context.Context, model string, progress io.Writer, warnings *notice.Channel, accept Accept) (string, error) {
	connect := func() (*client, error) { return fromEnvironment(progress, warnings) }
	return find(ctx, model, func(folder string) error {
		if !weightfiles.IsAdapter(os.DirFS(folder)) {
			return accept(os.DirFS(folder))
		}
		_, err := withBase(ctx, folder, accept, connect)
		return err
	}, connect)
}

// Accept can refuse a model by its configuration, before any weights are downloaded.
type Accept func(folder fs.FS) error

// checker is [Accept] for the path of a folder. It is nil if no weights are needed.
type checker func(folder string) error

func (check checker) checked(folder string) (string, error) {
	if check == nil {
		return folder, nil
	}
	return folder, check(folder)
}

// connector makes a client. A folder needs none.
type connector func() (*client, error)

// LocalTokenizers returns the folders of this machine that have a tokenizer of a model: the folder of that name,
// and every revision in the cache. It asks no hub.
func LocalTokenizers(model string) []string {
	folders := cachedRevisions(model)
	if path, err := expandHome(model); err == nil {
		folders = slices.Insert(folders, 0, path)
	}
	for i, folder := range folders {
		if both, err := Folders(folder); err == nil {
			folders[i] = both.Of(tokenizerFile)
		}
	}
	return slices.DeleteFunc(folders, func(folder string) bool {
		info, err := os.Stat(filepath.Join(folder, tokenizerFile))
		return err != nil || !info.Mode().IsRegular()
	})
}

func cachedRevisions(model string) (folders []string) {
	n, isName := parseName(model)
	if !isName {
		return nil
	}
	c, err := fromEnvironment(nil, nil)
	if err != nil {
		return nil
	}
	r := c.repo(n)
	commits, _ := os.ReadDir(r.snapshot("")) // the cache need not have the model
	for _, commit := range commits {
		folders = append(folders, r.snapshot(commit.Name()))
	}
	return folders
}

func find(ctx context.Context, model string, accept checker, connect connector) (string, error) {
	path, err := expandHome(model)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return accept.checked(path)
	case err == nil:
		return "", fmt.Errorf("%s is a file: name its folder", model)
	case !errors.Is(err, fs.ErrNotExist):
		return "", err
	}
	n, ok := parseName(model)
	if !ok {
		return "", fmt.Errorf("there is no folder %s: name a folder, or a model such as Qwen/Qwen3-0.6B%s", model, similar(path))
	}
	c, err := connect()
	if err != nil {
		return "", err
	}
	defer c.http.CloseIdleConnections()
	return c.folder(ctx, n, accept)
}

// name is a model or a data set at a revision: a branch, a tag or a commit.
type name struct {
	repo, revision string
	dataset        bool
}

// kind returns the word for the kind of repository in the hub's API and in the cache.
func (n name) kind() string {
	if n.dataset {
		return "datasets"
	}
	return "models"
}

// page returns the path of the repository on the hub.
func (n name) page() string {
	if n.dataset {
		return "datasets/" + n.repo
	}
	return n.repo
}

// namePattern does not match what is more likely a path: ./x, ~/x, /x and a/b/c.
var namePattern = lazyregexp.New(`^(\w[\w.-]*/\w[\w.-]*)(?:@(\w[\w./-]*))?$`)

func parseName(text string) (name, bool) {
	m := namePattern.FindStringSubmatch(text)
	// The cache writes / as --, and .. would leave its folder.
	if m == nil || strings.Contains(m[1], "--") || strings.Contains(text, "..") {
		return name{}, false
	}
	if m[2] == "" {
		m[2] = "main"
	}
	return name{repo: m[1], revision: m[2]}, true
}

// similar returns a question that suggests another folder beside path, for the end of an error.
// It is empty if there is none.
func similar(path string) string {
	entries, _ := os.ReadDir(filepath.Dir(path))
	var folders []string
	for _, e := range entries {
		if e.IsDir() {
			folders = append(folders, e.Name())
		}
	}
	return suggest.Nearest(filepath.Base(path), folders)
}
