package supervisor

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"

	archive "github.com/moby/go-archive"
	"golang.org/x/sys/unix"
)

// unpack syncs the layer, because the cache outlives a loss of power.
func (srv *server) unpack(l layer, _ []byte) (_ none, _ []byte, err error) {
	stream, err := srv.streamOf(l.ID)
	if err != nil {
		return none{}, nil, err
	}
	defer func() { _ = stream.Close() }() // it was only read
	if err := os.Mkdir(l.Dir, 0o755); err != nil {
		return none{}, nil, err
	}
	options := &archive.TarOptions{WhiteoutFormat: archive.OverlayWhiteoutFormat, InUserNS: true, BestEffortXattrs: true}
	onOverlay := srv.Scratch.Kind != InFolder
	if onOverlay {
		options.WhiteoutFormat = archive.AUFSWhiteoutFormat // they stay plain files
	}
	if err := archive.Unpack(bufio.NewReaderSize(stream, 64<<10), l.Dir, options); err != nil {
		return none{}, nil, err
	}
	// The image must not bring a list of its own.
	err = os.RemoveAll(filepath.Join(l.Dir, deletionList))
	if err == nil && onOverlay {
		err = listDeletions(l.Dir)
	}
	if err != nil {
		return none{}, nil, err
	}
	dir, err := os.Open(l.Dir)
	if err != nil {
		return none{}, nil, err
	}
	_, err = io.Copy(io.Discard, stream)
	return none{}, nil, errors.Join(err, unix.Syncfs(int(dir.Fd())), dir.Close())
}
