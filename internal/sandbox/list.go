package sandbox

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox/internal/initproc"
)

// Entry describes a file, a folder or a link.
type Entry = initproc.Entry

// Pattern chooses paths for [Box.List].
type Pattern = initproc.Pattern

// List returns what matches the patterns, with all below it, by path. It follows no link at the end of a path, and runs
// no program of the sandbox. More than 50,000 entries are [ErrTooLarge].
//
// Only files that were written since hashSince are read. For older ones, such as the files of the image, a stamp stands
// for the content. So a copy of an old file differs from it.
func (b *Box) List(ctx context.Context, patterns []Pattern, hashSince time.Time) (map[string]Entry, error) {
	return b.list(ctx, initproc.Listing{Patterns: patterns, Since: hashSince.UnixNano()})
}

// ListPaths is [Box.List] for plain paths.
func (b *Box) ListPaths(ctx context.Context, hashSince time.Time, paths ...string) (map[string]Entry, error) {
	return b.list(ctx, initproc.Listing{Paths: paths, Since: hashSince.UnixNano()})
}

func (b *Box) list(ctx context.Context, request initproc.Listing) (map[string]Entry, error) {
	var entries []Entry
	if _, err := b.call(ctx, initproc.OpList, request, nil, &entries); err != nil {
		return nil, err
	}
	byPath := make(map[string]Entry, len(entries))
	for _, e := range entries {
		if e.Recent && b.rented == nil { // a rented sandbox hashes its files itself
			sum, err := b.hash(ctx, e.Path)
			if err != nil && !errors.Is(err, ErrNotExist) { // a process can have removed it since
				return nil, err
			}
			e.Content = sum
		}
		byPath[e.Path] = e
	}
	return byPath, nil
}

// hash reads a file in pieces. The init process has no hash function, which would make each start slower.
func (b *Box) hash(ctx context.Context, name string) (string, error) {
	sum := sha256.New()
	for offset := int64(0); offset < initproc.MaxRecent; offset += maxTransfer {
		piece, err := b.call(ctx, initproc.OpGet, initproc.File{Path: name, Offset: offset, Max: maxTransfer}, nil, nil)
		if err != nil {
			return "", err
		}
		sum.Write(piece)
		if len(piece) < maxTransfer {
			break
		}
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

// QuotePattern returns the Glob that matches only the text itself.
func QuotePattern(text string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(text)
}

// Move renames a path, in place of whatever is at the target. A folder of the image cannot be moved.
func (b *Box) Move(ctx context.Context, from, to string) error {
	_, err := b.call(ctx, initproc.OpMove, initproc.Move{From: from, To: to}, nil, nil)
	return err
}

// HasMount reports whether a path lies in one of the read-only mounts of the sandbox, or has one below it.
func (b *Box) HasMount(name string) bool {
	return slices.ContainsFunc(slices.Concat(b.spec.Image.ReadOnlyMounts, b.spec.ReadOnlyMounts), func(mount string) bool {
		mount = path.Clean(mount)
		return strings.HasPrefix(name+"/", mount+"/") || strings.HasPrefix(mount, name+"/")
	})
}
