package cluster

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/zeebo/xxh3"

	"focus/internal/host/release"
)

// build names this program. If its version does not say which source it has, a hash of its file does.
var build = sync.OnceValue(func() string {
	version := release.Version()
	if release.Commit() != "" {
		return version
	}
	path, _ := os.Executable() // then Open fails
	f, err := os.Open(path)
	if err != nil {
		return version
	}
	defer func() { _ = f.Close() }()
	h := xxh3.New()
	if _, err := io.Copy(h, f); err != nil {
		return version
	}
	return fmt.Sprintf("%s (build %016x)", version, h.Sum64())
})

func sameBuild(worker, owner string) error {
	if worker == owner {
		return nil
	}
	return fmt.Errorf("the worker has version %s of focus, and the coordinator %s: use the same program on all machines", worker, owner)
}
