package harbor

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"focus/internal/sandbox/internal/initproc"
)

// maxPuts is how many bytes of puts may wait for the next request.
const maxPuts = 8 << 20

// puts are the files that are written before the next request. So a folder of tests costs no round trip of its own.
type puts struct {
	script strings.Builder
	// modes has the plain files. Bash cannot set a mode, so chmod runs once for each mode at the end.
	modes map[string]fs.FileMode
}

func (p *puts) add(f initproc.File, content []byte) {
	if p.modes == nil {
		p.modes = map[string]fs.FileMode{}
	}
	delete(p.modes, f.Path)
	mode := fs.FileMode(f.Mode)
	switch {
	case mode.IsDir():
		fmt.Fprintf(&p.script, "put_folder %s %o\n", quote(f.Path), unixMode(mode))
	case mode&fs.ModeSymlink != 0:
		fmt.Fprintf(&p.script, "put_link %s %s\n", quote(f.Path), quote(string(content)))
	default:
		if !f.Append {
			fmt.Fprintf(&p.script, "make_room %s\n", quote(f.Path))
		}
		fmt.Fprintf(&p.script, "write %s %s\n", quote(f.Path), format(content))
		p.modes[f.Path] = mode
	}
}

// take returns the script, and empties the list.
func (p *puts) take() string {
	if p.script.Len() == 0 {
		return ""
	}
	byMode := map[uint32][]string{}
	for _, name := range slices.Sorted(maps.Keys(p.modes)) {
		mode := unixMode(p.modes[name])
		byMode[mode] = append(byMode[mode], name)
	}
	delete(byMode, 0o644) // that is the mode of a new file
	for mode, names := range byMode {
		for batch := range slices.Chunk(names, 500) {
			fmt.Fprintf(&p.script, "must \"$bin/chmod\" %o --%s\n", mode, quoteAll(batch))
		}
	}
	script := "umask 022\n" + p.script.String() + "umask 000\n"
	*p = puts{}
	return script
}

func unixMode(mode fs.FileMode) uint32 {
	bits := uint32(mode.Perm())
	for bit, flag := range specialBits {
		if mode&flag != 0 {
			bits |= bit
		}
	}
	return bits
}

var specialBits = map[uint32]fs.FileMode{0o4000: fs.ModeSetuid, 0o2000: fs.ModeSetgid, 0o1000: fs.ModeSticky}

// put writes a file before the next request, which also returns its error.
func (s *Sandbox) put(ctx context.Context, f initproc.File, content []byte) error {
	s.mu.Lock()
	s.puts.add(f, content)
	full := s.puts.script.Len() > maxPuts
	s.mu.Unlock()
	if !full {
		return nil
	}
	_, err := s.asRoot(ctx, "")
	return err
}

// get reads a file from its start.
func (s *Sandbox) get(ctx context.Context, f initproc.File) ([]byte, error) {
	content, err := s.asRoot(ctx, fmt.Sprintf("get %s %d", quote(f.Path), f.Max+1))
	if int64(len(content)) > f.Max {
		return nil, fmt.Errorf("%s has more than %d bytes: %w", f.Path, f.Max, initproc.ErrTooLarge)
	}
	return content, err
}

// remove removes paths with all below them, in one request.
func (s *Sandbox) remove(ctx context.Context, paths ...string) error {
	var script strings.Builder
	for batch := range slices.Chunk(paths, 500) {
		fmt.Fprintf(&script, "\"$bin/rm\" -rf --%s || failed=1\n", quoteAll(batch))
	}
	_, err := s.asRoot(ctx, "failed=\n"+script.String()+"[[ ! $failed ]] || fail refused")
	return err
}

func (s *Sandbox) move(ctx context.Context, m initproc.Move) error {
	_, err := s.asRoot(ctx, fmt.Sprintf("umask 022\nmove %s %s", quote(m.From), quote(m.To)))
	return err
}
