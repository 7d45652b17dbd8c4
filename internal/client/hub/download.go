package hub

import (
	"cmp"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"focus/internal/client/service"
	"focus/internal/text/lazyregexp"
)

// linkedHash is the header with the hash of a file that is on another server. That server's
// own ETag is something else.
const linkedHash = "X-Linked-Etag"

// hashPattern matches the SHA-1 of a git blob and the SHA-256 of a large file.
var hashPattern = lazyregexp.New(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// lockMode lets the users of a group share a cache, as huggingface_hub does.
const lockMode = 0o664

// download puts a file of a commit into the cache.
func (c *client) download(ctx context.Context, n name, commit, file string) error {
	r, path := c.repo(n), (&url.URL{Path: "/" + n.page() + "/resolve/" + commit + "/" + file}).EscapedPath()
	return c.retry(ctx, func() error {
		hash, err := c.hash(ctx, n, path)
		if err != nil {
			return err
		}
		// Python's libraries use the same lock. It only saves work: without it, for example on
		// a file system that has no locks, two processes download the same bytes.
		lock := flock.New(filepath.Join(c.cache, ".locks", filepath.Base(string(r)), hash+".lock"), flock.SetPermissions(lockMode))
		if err := os.MkdirAll(filepath.Dir(lock.Path()), 0o777); err != nil {
			return c.unwritable(err)
		}
		defer lock.Unlock()
		locked, err := lock.TryLock()
		_ = os.Chmod(lock.Path(), lockMode) // against the umask; it fails for the file of another user
		if !locked && err == nil {
			fmt.Fprintf(c.notice, "waiting for another process that downloads %s of %s\n", file, n.repo)
			if _, err := lock.TryLockContext(ctx, 100*time.Millisecond); err != nil && ctx.Err() != nil {
				return err
			}
		}
		blob := filepath.Join(string(r), "blobs", hash)
		if !exists(blob) {
			if err := c.fetch(ctx, n, path, blob); err != nil {
				return err
			}
		}
		return c.unwritable(r.link(commit, file, hash))
	})
}

// hash asks for the hash of a file.
func (c *client) hash(ctx context.Context, n name, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.stall)
	defer cancel()
	resp, err := c.send(ctx, n, http.MethodHead, path, 0)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	tag := cmp.Or(resp.Header.Get(linkedHash), resp.Header.Get("ETag"))
	hash := strings.Trim(strings.TrimPrefix(tag, "W/"), `"`)
	if !hashPattern.MatchString(hash) {
		return "", fmt.Errorf("%s sent no hash, so the file cannot be checked: check HF_ENDPOINT and your proxy", c.host)
	}
	return hash, nil
}

// fetch downloads a blob, whose name is its hash. It continues the file .incomplete of an
// earlier download. It never makes that file shorter, because another process could have
// given it the name of the blob already.
func (c *client) fetch(ctx context.Context, n name, path, blob string) error {
	part := blob + ".incomplete"
	var offset int64
	if info, err := os.Stat(part); err == nil {
		offset = info.Size()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(c.stall, func() { cancel(fmt.Errorf("no data came for %s", c.stall)) })
	defer watch.Stop()
	resp, err := c.send(ctx, n, http.MethodGet, path, offset)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK && offset > 0 {
		offset = 0
		if err := os.Remove(part); err != nil {
			return c.unwritable(err)
		}
	}
	if resp.StatusCode != http.StatusRequestedRangeNotSatisfiable {
		p := &progress{Reader: service.WholeBody(ctx, resp.Body), client: c, watch: watch, file: n.repo + "/" + filepath.Base(path), done: offset, total: offset + resp.ContentLength, told: time.Now()}
		if err := c.write(part, offset, p); err != nil {
			return err
		}
	}
	if err := check(part, filepath.Base(blob)); err != nil {
		if offset > 0 { // The part of the earlier download can be damaged.
			err = &temporary{err}
		}
		return errors.Join(err, os.Remove(part))
	}
	return c.unwritable(os.Rename(part, blob))
}

// write writes the bytes of r to a file from offset on.
func (c *client) write(path string, offset int64, r io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return c.unwritable(err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o666)
	if err != nil {
		return c.unwritable(err)
	}
	_, err = io.Copy(io.NewOffsetWriter(f, offset), r)
	if _, local := errors.AsType[*fs.PathError](err); err != nil && !local {
		err = &temporary{fmt.Errorf("the download stopped: %w", err)}
	}
	if err == nil {
		err = f.Sync()
	}
	return c.unwritable(errors.Join(err, f.Close()))
}

// unwritable adds a way out to errors of the file system.
func (c *client) unwritable(err error) error {
	if _, local := errors.AsType[*fs.PathError](err); local {
		return fmt.Errorf("%w; HF_HUB_CACHE can name another folder than %s", err, c.cache)
	}
	return err
}

// check compares a file with its hash.
func check(path, want string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	var h hash.Hash = sha256.New()
	if len(want) == hex.EncodedLen(sha1.Size) {
		h = sha1.New()
		fmt.Fprintf(h, "blob %d\x00", info.Size())
	}
	if _, err := io.Copy(h, f); err != nil {
		return err
	}
	if got := hex.EncodeToString(h.Sum(nil)); got != want {
		return fmt.Errorf("the downloaded file has the hash %s instead of %s: check HF_ENDPOINT and your proxy", got, want)
	}
	return nil
}

// progress passes on the bytes of a download. It writes a line every ten seconds.
type progress struct {
	io.Reader
	client      *client
	watch       *time.Timer
	file        string
	done, total int64
	told        time.Time
}

func (p *progress) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	p.watch.Reset(p.client.stall)
	p.done += int64(n)
	if time.Since(p.told) > 10*time.Second {
		p.told = time.Now()
		fmt.Fprintf(p.client.notice, "downloading %s: %d of %d MB\n", p.file, p.done/1e6, max(p.done, p.total)/1e6)
	}
	return n, err
}
