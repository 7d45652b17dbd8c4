//go:build !linux

package sandbox

import (
	"context"
	"errors"
	"io"

	"focus/internal/sandbox/internal/initproc"
)

var errNoLandlock = errors.New("only Linux has Landlock")

type landlock struct{}

func (*landlock) String() string { return string(Landlock) }

func (*Host) startLandlock(context.Context, LandlockOptions) error { return errNoLandlock }

func (*Box) startUnderLandlock(*initproc.Setup) (io.ReadWriteCloser, error) {
	return nil, errNoLandlock
}

func (*Box) checkFolder() error { return errNoLandlock }

func removeMarked(string) error { return nil }
