package credit

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
)

// Term is a method with its weight.
type Term struct {
	Weight float64
	Method Method
}

// Combine is Σ_i w_i·A_i, for example [Broadcast] + [TD] (AT²PO, arXiv
// 2601.04767). All terms have the same options. If one term gives a rollout or a turn no
// advantage, the sum has none either. The values are those of the first term.
type Combine struct{ Terms []Term }

// ID returns combine(w·id + w·id).
func (m Combine) ID() string {
	var parts []string
	for _, x := range m.Terms {
		parts = append(parts, fmt.Sprintf("%v·%s", x.Weight, Estimator{Method: x.Method}.ID()))
	}
	return "combine(" + strings.Join(parts, " + ") + ")"
}

// maxParameter is the largest allowed weight. Larger ones could overflow the
// float32 advantages in the files.
const maxParameter = 1e9

// Validate reports missing terms, invalid weights and invalid methods.
func (m Combine) Validate() error {
	var errs []error
	if len(m.Terms) == 0 {
		errs = append(errs, errors.New("terms: missing, must have at least one"))
	}
	for i, x := range m.Terms {
		if !(math.Abs(x.Weight) <= maxParameter) {
			errs = append(errs, fmt.Errorf("terms[%d].weight: %v, must be a number of at most %g", i, x.Weight, maxParameter))
		}
		if err := validateMethod(x.Method); err != nil {
			errs = append(errs, fmt.Errorf("terms[%d]: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

func (m Combine) apply(t *compressed, o Options) applied {
	out := applied{masked: map[pathNode]bool{}}
	for i, x := range m.Terms {
		got := x.Method.apply(t, o)
		if got.err != nil {
			return applied{err: fmt.Errorf("terms[%d]: %w", i, got.err)}
		}
		maps.Copy(out.masked, got.masked)
		if i == 0 {
			out.values, out.rows = got.values, t.spreadEdges(make([]float64, len(t.edges)))
		}
		for l := range out.rows {
			if got.rows[l] == nil {
				out.rows[l] = nil
			}
			for j := range out.rows[l] {
				out.rows[l][j] += x.Weight * got.rows[l][j]
			}
		}
	}
	return out
}
