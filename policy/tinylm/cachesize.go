package tinylm

import (
	"sync"

	"focus/internal/host/hostlimit"
)

const (
	// cacheStep is the size in bytes with which the local engine's prefix cache begins by default, and by which it
	// grows.
	cacheStep = 256 << 20
	// cachedWindows limits the default prefix cache to so many sequences of the full context length. A cache also fills
	// up with prefixes that nobody asks for again, so a small model must not get a fixed share of a large machine.
	cachedWindows = 32
)

// cacheSize is the size that the prefix cache may have. The engines for all versions of one policy's weights share it,
// because a new cache takes the memory of the old one.
type cacheSize struct {
	host hostlimit.View

	mu    sync.Mutex
	bytes int64
	most  int64 // the limit up to which the field bytes may grow
	// wasShort says that free memory was short at the last check. The answer is kept, because a full cache asks for
	// each new block, and a check reads files.
	wasShort bool
}

// newCacheSize returns the size for a value of Options.CacheBytes.
func newCacheSize(m *Model, cacheBytes int, host hostlimit.View) *cacheSize {
	if cacheBytes != 0 {
		return &cacheSize{bytes: int64(max(0, cacheBytes))}
	}
	total, _ := host.Memory()
	if total == hostlimit.Unlimited {
		return &cacheSize{bytes: cacheStep}
	}
	enough := cachedWindows * int64(m.Window/blockLen) * int64(m.blockBytes())
	share := max(0, total-m.weightBytes(m.embed.form)) / 4
	most := min(max(cacheStep, enough), share)
	return &cacheSize{host: host, bytes: min(cacheStep, most), most: most}
}

// holds reports whether the prefix cache may have this many bytes. It raises the allowed size if the machine has enough
// free memory.
func (s *cacheSize) holds(bytes int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.wasShort && s.bytes < min(bytes, s.most) {
		// A trainer, a teacher or another job may have taken the memory since the start.
		total, free := s.host.Memory()
		if free < total/4 {
			s.wasShort = true
			break
		}
		s.bytes = min(s.bytes+cacheStep, s.most)
	}
	return bytes <= s.bytes
}

// lookAgain lets the cache grow again if memory has become free.
func (s *cacheSize) lookAgain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wasShort = false
}

// layerWeights is the number of weights in the matrices of all layers.
func (c *Config) layerWeights() int64 {
	rows := 2*(c.Heads+c.KVHeads)*c.HeadDim + 3*c.FF
	return int64(c.Layers) * int64(rows) * int64(c.Hidden)
}

// weightBytes is the size of the model's matrices in memory, if all are stored in the form f.
func (c *Config) weightBytes(f form) int64 {
	embedding := int64(c.Vocab) * int64(c.Hidden)
	weights := c.layerWeights() + embedding
	if !c.Tied {
		weights += embedding
	}
	if f&paired != 0 {
		return 2 * weights
	}
	return 4 * weights
}
