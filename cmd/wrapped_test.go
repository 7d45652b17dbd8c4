package cmd_test

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
)

// calls counts the calls of a method that a wrapper overrides.
type calls = atomic.Int64

type counter interface{ Load() int64 }

// partKind is one interface of the parts of a job, with the wrappers that fit each value of it.
type partKind[I any] struct {
	// put gives the part its place in a job.
	put func(*cmd.Job, I)
	// remove takes the part out of a job, which must change its digest. It is nil if no job works without the part.
	remove func(*cmd.Job)
	// embed returns a struct that only embeds the interface.
	embed func(I) I
	// override returns a struct that embeds the interface, and has one method that counts and passes the call on.
	override func(I, *calls) I
	rows     []partRow[I]
}

// partRow is one built-in part.
type partRow[I any] struct {
	name string
	// make returns a job in which the part acts, and the part. After them come structs that embed its concrete type.
	// One that overrides a method also embeds *calls, and counts there.
	make func(*testing.T) (j cmd.Job, bare I, concrete []I)
	// refusal is in the error of each wrapper that a job does not take. If it is empty, a job must take all.
	refusal string
	// isDefault says that a job has this part if it names none.
	isDefault bool
}

// wrapping is a part in one or more wrappers. overrides has a count for each of them that overrides a method.
type wrapping[I any] struct {
	name      string
	part      I
	overrides []counter
}

// wrappings returns the usual ways to wrap a part.
func (k partKind[I]) wrappings(bare I, concrete []I) []wrapping[I] {
	embed := func(w wrapping[I]) wrapping[I] {
		return wrapping[I]{w.name + " embedded", k.embed(w.part), w.overrides}
	}
	override := func(w wrapping[I]) wrapping[I] {
		n := new(calls)
		return wrapping[I]{w.name + " overridden", k.override(w.part, n), append(w.overrides, n)}
	}
	part := wrapping[I]{name: "interface", part: bare}
	all := []wrapping[I]{embed(part), override(part), embed(override(part)), override(override(part))}
	for _, c := range concrete {
		part := wrapping[I]{name: fmt.Sprintf("%T", c), part: c}
		if n, counts := any(c).(counter); counts {
			part.overrides = []counter{n}
		}
		all = append(all, part, override(part))
	}
	return all
}

func (k partKind[I]) test(t *testing.T) {
	t.Parallel()
	for _, row := range k.rows {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			j, bare, concrete := row.make(t)
			k.put(&j, bare)
			want, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
			require.NoError(t, err)
			require.NotZero(t, want.Rollouts)
			require.Zero(t, want.Failed)
			if k.remove != nil {
				k.remove(&j)
				without, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
				require.NoError(t, err)
				require.Equal(t, row.isDefault, without.Digest == want.Digest, "whether the job is the same without the part")
			}
			for _, w := range k.wrappings(bare, concrete) {
				k.put(&j, w.part)
				var before []int64
				for _, n := range w.overrides {
					before = append(before, n.Load())
				}
				got, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
				if err != nil && row.refusal != "" {
					assert.ErrorContains(t, err, row.refusal, w.name)
					continue
				}
				assert.NoError(t, err, w.name)
				assert.Equal(t, want.Digest, got.Digest, w.name)
				for level, n := range w.overrides {
					assert.Greater(t, n.Load(), before[level], "%s: the method of wrapper %d was never called", w.name, level)
				}
			}
		})
	}
}

// A job with a wrapped part has the digest of the job with the bare one, or is refused.
func TestAWrapperBehavesAsItsPart(t *testing.T) {
	t.Run("manager", managers().test)
	t.Run("trigger", triggers().test)
	t.Run("estimator", estimators().test)
	t.Run("policy", policies().test)
	t.Run("environment", environments().test)
	t.Run("strategy", strategies().test)
	t.Run("allocator", allocatorsOfStrategies().test)
	t.Run("selector", selectors().test)
}
