package server

import (
	"fmt"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/backoff"
	"focus/internal/fault/notice"
)

// The parts are made from struct literals, so the compiler does not notice a setting that is left out.
func TestEachPartGetsItsSettings(t *testing.T) {
	cfg := config("http://a")
	cfg.Model = "mine"
	cfg.Dialect = "vllm"
	cfg.AdminKeyEnv = "ADMIN_KEY"
	cfg.Backoff = time.Second
	cfg.BackoffMax = time.Hour
	cfg.Connections = math.MaxInt32
	p := newPolicy(t, cfg)
	attempter := p.generator.retrier.attempter

	for part, got := range map[string]string{
		"aborter":        p.pauser.aborter.adminKeyEnv,
		"observer":       p.tracker.observer.adminKeyEnv,
		"pictureFlusher": p.pictures.flusher.adminKeyEnv,
		"weightLoader":   p.loader.adminKeyEnv,
	} {
		assert.Equal(t, "ADMIN_KEY", got, part)
	}
	assert.Equal(t, "mine", p.loader.modelName)
	assert.Equal(t, "vllm", attempter.dialectName)
	assert.Equal(t, "vllm", p.pictures.dialectName)
	assert.Equal(t, backoff.Doubling{First: time.Second, Longest: time.Hour}, p.generator.retrier.backoff)
	assert.Contains(t, fmt.Sprint(p.Abilities().Warnings), "ulimit -n")
}

// A part without its channel would drop its warnings silently.
func TestEachPartGetsItsPartsAndNeverThePolicy(t *testing.T) {
	var check func(part reflect.Value)
	check = func(part reflect.Value) {
		for field, value := range part.Fields() {
			name := part.Type().Name() + "." + field.Name
			switch {
			case field.Type == reflect.TypeFor[*Policy]():
				t.Errorf("%s points back at the Policy", name)
			case field.Type == reflect.TypeFor[*notice.Channel]():
				assert.False(t, value.IsNil(), name)
			case field.Type == reflect.TypeFor[*reference]():
				// The teacher gets its reference from the probe.
			case value.Kind() == reflect.Pointer && field.Type.Elem().PkgPath() == part.Type().PkgPath():
				if assert.False(t, value.IsNil(), name) {
					check(value.Elem())
				}
			}
		}
	}
	check(reflect.ValueOf(newPolicy(t, config("http://a"))).Elem())
}
