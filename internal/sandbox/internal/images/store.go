// Package images fetches and builds images, and keeps their layers unpacked.
//
//  1. A layer is unpacked once, into a folder that is named by the checked hash of its content. A folder that
//     has this name is complete.
//  2. Processes share the cache through a lock for each layer: shared while it is used, and exclusive while it
//     is unpacked or removed.
//  3. Above its size, the cache evicts the unused layers that were used longest ago. [Image.Hold] gets them again.
//  4. An image that a builder holds comes first. Otherwise a name means what it meant when its layers were fetched.
//  5. All images of a registry wait for its outage together, as long as their job waits for a server.
package images

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// ErrImage says that another try would not help.
var ErrImage = errors.New("no usable image")

// lockRetry is the time between two tries for a lock.
const lockRetry = 50 * time.Millisecond

// Store is a cache of layers. It is safe for concurrent use.
type Store struct {
	// Dir is the cache, and Scratch a folder of this job on the same file system.
	Dir, Scratch string
	// MaxBytes is the size of the cache in bytes, and IDs the number of users that a sandbox has.
	MaxBytes int64
	IDs      int
	// Notice can be nil.
	Notice io.Writer
	// Unpack makes a folder from a tar archive, and Remove removes one, with the rights of the sandboxes.
	Unpack func(dir string, write func(io.Writer) error) error
	Remove func(dir string) error

	noticeMu sync.Mutex
	// outages has an *outage for each registry.
	outages sync.Map
}

// record is what the cache knows of an image.
type record struct {
	Config v1.Config
	Layers []v1.Hash
	// Local has the ids that a builder had for the names which the image came from.
	Local string
}

// Source says where an image comes from.
type Source struct {
	// Name is for people, and Key is the same for the same image.
	Name, Key string
	// owner is [Build].For.
	owner string
	// names are the images that it depends on if a builder holds them.
	names []string
	// fetch calls use with the image, and again if an outage has made that fail.
	fetch func(ctx context.Context, s *Store, scratch string, use func(v1.Image) error) error
}

// Image is an image that was fetched. Its layers may have been evicted since.
type Image struct {
	// Config says how its commands start.
	Config v1.Config
	store  *Store
	source Source
	// layersLock is full while layers is used. Unlike a mutex, a wait for it ends with a context.
	layersLock chan struct{}
	layers     []v1.Hash
}

// Get brings the layers of an image into the cache. They can be evicted until [Image.Hold] is called.
func (s *Store) Get(ctx context.Context, source Source) (*Image, error) {
	r, release, err := s.get(ctx, source)
	if err != nil {
		return nil, fmt.Errorf("image %s: %w", source.Name, err)
	}
	release()
	return &Image{Config: r.Config, store: s, source: source, layersLock: make(chan struct{}, 1), layers: r.Layers}, nil
}

// Hold returns the folders of the layers, the lowest first. They stay until release is called.
func (i *Image) Hold(ctx context.Context) (folders []string, release func(), err error) {
	select {
	case i.layersLock <- struct{}{}:
		defer func() { <-i.layersLock }()
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	}
	release, err = i.store.hold(ctx, i.layers, nil)
	if errors.Is(err, errEvicted) {
		var r record
		r, release, err = i.store.get(ctx, i.source)
		if err == nil {
			i.layers = r.Layers
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("image %s: %w", i.source.Name, err)
	}
	for n, layer := range i.layers {
		if !slices.Contains(i.layers[n+1:], layer) { // an overlay takes a folder once, and the higher one hides the lower
			folders = append(folders, i.store.folder(layer))
		}
	}
	return folders, release, nil
}

// get returns the record of an image, and holds its layers until release is called.
func (s *Store) get(ctx context.Context, source Source) (r record, release func(), err error) {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return r, nil, err
	}
	file := filepath.Join(s.Dir, fmt.Sprintf("%x.json", sha256.Sum256([]byte(source.Key))))
	lock := flock.New(file)
	if _, err := lock.TryLockContext(ctx, lockRetry); err != nil {
		return r, nil, err
	}
	defer unlock(lock)
	text, _ := os.ReadFile(file) // it is empty at first
	// The record holds unless a builder has another image under one of the names, as after a new `podman build`.
	if json.Unmarshal(text, &r) == nil && r.Local == localIDs(ctx, source.names) {
		release, err = s.hold(ctx, r.Layers, nil)
		if !errors.Is(err, errEvicted) {
			return r, release, err
		}
	}
	if source.owner != "" {
		s.notice("building the image of " + source.owner)
	} else {
		s.notice("getting the image " + source.Name)
	}
	scratch, err := os.MkdirTemp(s.Scratch, "image")
	if err != nil {
		return r, nil, err
	}
	defer func() { _ = s.Remove(scratch) }() // or with the job's folder
	err = source.fetch(ctx, s, scratch, func(image v1.Image) (err error) {
		r, err = describe(image)
		if err != nil {
			return err
		}
		release, err = s.hold(ctx, r.Layers, image)
		return err
	})
	if err != nil {
		return r, nil, err
	}
	r.Local = localIDs(ctx, source.names)
	text, _ = json.Marshal(r)           // it came from JSON
	_ = os.WriteFile(file, text, 0o600) // without it, the next job asks again
	s.evictUntilFits()
	return r, release, nil
}

func (s *Store) notice(line string) {
	s.noticeMu.Lock()
	defer s.noticeMu.Unlock()
	if s.Notice != nil {
		_, _ = fmt.Fprintln(s.Notice, line)
	}
}

func unlock(locks ...*flock.Flock) {
	for _, lock := range locks {
		_ = lock.Unlock() // it is released at the latest with the process
	}
}

func (s *Store) folder(layer v1.Hash) string { return filepath.Join(s.Dir, layer.Hex) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

var errEvicted = errors.New("a layer is not in the cache")

// hold keeps layers in the cache. It takes the missing ones from an image, unless that is nil.
func (s *Store) hold(ctx context.Context, layers []v1.Hash, from v1.Image) (release func(), err error) {
	var locks []*flock.Flock
	for _, layer := range layers {
		lock := flock.New(s.folder(layer) + ".lock")
		locks = append(locks, lock)
		if err := s.holdOne(ctx, lock, layer, from); err != nil {
			unlock(locks...)
			return nil, err
		}
	}
	return func() { unlock(locks...) }, nil
}

// holdOne returns with a shared lock on a layer that exists.
func (s *Store) holdOne(ctx context.Context, lock *flock.Flock, layer v1.Hash, from v1.Image) error {
	for {
		if _, err := lock.TryRLockContext(ctx, lockRetry); err != nil {
			return err
		}
		if exists(s.folder(layer)) {
			return os.Chtimes(lock.Path(), time.Time{}, time.Now())
		}
		unlock(lock)
		if from == nil {
			return errEvicted
		}
		// Only one process unpacks the layer. The others wait for the shared lock in the next round.
		exclusive, err := lock.TryLock()
		if exclusive && !exists(s.folder(layer)) {
			err = s.add(from, layer)
		}
		unlock(lock)
		if err != nil {
			return err
		}
	}
}

// evictUntilFits removes unused layers, the least recently used first, until the cache fits MaxBytes. The lock file of
// a layer holds its size, and the file's time is the time of the layer's last use.
func (s *Store) evictUntilFits() {
	type layer struct {
		folder string
		size   int64
		used   time.Time
	}
	var all []layer
	var total int64
	entries, _ := os.ReadDir(s.Dir) // the next image tries again
	for _, e := range entries {
		folder := filepath.Join(s.Dir, e.Name())
		if info, err := os.Stat(folder + ".lock"); err == nil {
			text, _ := os.ReadFile(folder + ".lock")
			size, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			all = append(all, layer{folder, size, info.ModTime()})
			total += size
		}
	}
	slices.SortFunc(all, func(a, b layer) int { return a.used.Compare(b.used) })
	for _, l := range all {
		if total <= s.MaxBytes {
			return
		}
		lock := flock.New(l.folder + ".lock")
		trash := filepath.Join(s.Scratch, rand.Text())
		// A sandbox holds a shared lock on its layers, so those stay. The folder is moved before it is removed,
		// so that a kill leaves no part of a layer under its name.
		if free, _ := lock.TryLock(); free && os.Rename(l.folder, trash) == nil {
			total -= l.size
			_ = s.Remove(trash)
		}
		unlock(lock)
	}
}
