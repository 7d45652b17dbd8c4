package hub

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/internal/fault/notice"
	"focus/internal/text/lazyregexp"
)

// Dataset is a data set on the hub at one commit.
type Dataset struct {
	// Names are the names of all its files, sorted.
	Names []string
	// Path is the file, folder or pattern at the end of the address. It can be empty.
	Path string

	client *client
	name   name
	commit string
}

var datasetAddress = lazyregexp.New(`^hf://datasets/([^/@]+/[^/@]+(?:@refs/(?:convert|pr)/\w+|@[^/]+)?)(?:/(.*?))?/?$`)

// OpenDataset lists the files of hf://datasets/OWNER/NAME[@REVISION][/PATH]. It asks the hub
// only if the cache does not have the list.
func OpenDataset(ctx context.Context, address string, progress io.Writer, warnings *notice.Channel) (*Dataset, error) {
	d, ok := &Dataset{}, false
	if m := datasetAddress.FindStringSubmatch(address); m != nil {
		d.name, ok = parseName(strings.ReplaceAll(m[1], "%2F", "/"))
		d.name.dataset = true
		d.Path = m[2]
	}
	if !ok {
		return nil, fmt.Errorf("%s is not the address of a dataset: write hf://datasets/OWNER/NAME", address)
	}
	var err error
	d.client, err = fromEnvironment(progress, warnings)
	if err != nil {
		return nil, err
	}
	if err := d.list(ctx); err != nil {
		d.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	// The names become paths in the cache.
	d.Names = slices.DeleteFunc(d.Names, func(name string) bool { return !fs.ValidPath(name) })
	slices.Sort(d.Names)
	return d, nil
}

func (d *Dataset) list(ctx context.Context) error {
	c := d.client
	r := d.client.repo(d.name)
	d.commit = r.commit(d.name.revision)
	d.Names = r.names(d.commit)
	if d.Names != nil && r.whole(d.commit) {
		return nil
	}
	commit, names, err := c.list(ctx, d.name, cmp.Or(d.commit, d.name.revision))
	cached := d.commit != "" && exists(r.snapshot(d.commit))
	switch {
	case err == nil:
		d.commit, d.Names = commit, names
		// A complete cache can be read-only.
		if err := r.remember(d.name.revision, commit, names); err != nil && !cached {
			return c.unwritable(err)
		}
		return nil
	case d.Names != nil && len(d.Names) < mostSiblings:
		return nil // the list of an earlier release, too short to be cut
	case !cached:
		return err
	}
	c.warnOfCache(d.name, "dataset", err)
	d.Names = nil
	return fs.WalkDir(os.DirFS(r.snapshot(d.commit)), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			d.Names = append(d.Names, name)
		}
		return err
	})
}

// Fetch returns the paths of files in the cache. It downloads those that are not there.
func (d *Dataset) Fetch(ctx context.Context, names ...string) ([]string, error) {
	c := d.client
	r := d.client.repo(d.name)
	var paths []string
	for _, name := range names {
		paths = append(paths, filepath.Join(r.snapshot(d.commit), name))
		if r.has(d.commit, name) {
			continue
		}
		if !c.offline {
			_, _ = fmt.Fprintf(c.notice, "downloading %s from %s: %q\n", d.name.repo, c.host, name)
		}
		if err := c.download(ctx, d.name, d.commit, name); err != nil {
			return nil, fmt.Errorf("%q: %w", name, err)
		}
	}
	return paths, nil
}

// Close ends the connections to the hub.
func (d *Dataset) Close() { d.client.http.CloseIdleConnections() }
