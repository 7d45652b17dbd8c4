// Package seeded gives tests chance that can be repeated.
package seeded

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
)

// New returns a generator that is safe for concurrent use. Its seed is $RAPID_SEED, as for the property
// tests, or 1. It prints the seed at its first use, which `go test` shows if a test fails.
func New() *rand.Rand { return rand.New(&source{}) }

type source struct {
	mu  sync.Mutex
	pcg *rand.PCG
}

func (s *source) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pcg == nil {
		seed, err := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64)
		if err != nil {
			seed = 1
		}
		fmt.Printf("the seed of this test is RAPID_SEED=%d\n", seed)
		s.pcg = rand.NewPCG(seed, 0)
	}
	return s.pcg.Uint64()
}
