package fingerprint_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/internal/fingerprint"
)

type guarded struct {
	mu    sync.Mutex
	calls int
	cache map[string]int
}

type state struct {
	count  int
	name   string
	items  []float64
	rooms  map[string]*state
	inside any
	self   *state
	shared *guarded
	corpus []int
}

func newState() *state {
	s := &state{items: make([]float64, 1, 2), inside: []bool{false}, shared: &guarded{cache: map[string]int{}}, corpus: make([]int, 1e5)}
	s.self = s
	s.rooms = map[string]*state{"a": {self: s}, "b": {}, "c": s}
	return s
}

func changes(t *testing.T, v any, change func()) bool {
	before, ok := fingerprint.Of(v)
	require.True(t, ok)
	change()
	after, _ := fingerprint.Of(v)
	return before != after
}

func TestAChangeInPlaceShows(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*state)
		shows  bool
	}{
		"nothing":               {func(*state) {}, false},
		"a copy":                {func(s *state) { own := *s; own.count++ }, false},
		"a cache with its lock": {func(s *state) { s.shared.cache["a"]++ }, false},
		"a number":              {func(s *state) { s.count++ }, true},
		"a text":                {func(s *state) { s.name = "b" }, true},
		"an item":               {func(s *state) { s.items[0] = 0.5 }, true},
		"an append that fits":   {func(s *state) { _ = append(s.items, 1) }, true},
		"a new key":             {func(s *state) { s.rooms["d"] = nil }, true},
		"two values swapped":    {func(s *state) { s.rooms["a"], s.rooms["b"] = s.rooms["b"], s.rooms["a"] }, true},
		"behind a map":          {func(s *state) { s.rooms["b"].count++ }, true},
		"behind an interface":   {func(s *state) { s.inside.([]bool)[0] = true }, true},
	} {
		s := newState()
		assert.Equal(t, c.shows, changes(t, s, func() { c.change(s) }), name)
	}
}

func TestAStateWithItsOwnLock(t *testing.T) {
	g := &guarded{cache: map[string]int{}}
	assert.False(t, changes(t, g, g.mu.Lock))
	assert.True(t, changes(t, g, func() { g.calls++ }))
	assert.True(t, changes(t, g, func() { g.cache["a"]++ }))
	assert.False(t, changes(t, (*guarded)(nil), func() {}))
	assert.False(t, changes(t, nil, func() {}))
}

func TestLoadingATimeZoneIsNoChange(t *testing.T) {
	zone := new(time.Location)
	assert.False(t, changes(t, time.Unix(0, 0).In(zone), func() { *zone = *time.FixedZone("loaded", 3600) }))
}

func TestALargeValueIsGivenUp(t *testing.T) {
	_, ok := fingerprint.Of(make([][200]int, 200))
	assert.False(t, ok)
}
