package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"focus/cmd/internal/cli/bench/measure"
)

// Contender plays turns as fast as it can.
type Contender interface {
	Name() string
	// Turns returns after n turns or at the first error.
	Turns(ctx context.Context, n int) error
}

// Plan says how long contenders are compared.
type Plan struct {
	// Title of the comparison.
	Title string
	// Turns is the number of turns in one slice of one contender; required. A
	// slice should take a tenth of a second or more, so that its start does not
	// matter.
	Turns int
	// Rounds is the number of rounds. Each contender has one slice in each
	// round. 0 means 9.
	Rounds int
	// Warmup is the number of turns of each contender before the first round; 0
	// means as many as in a slice.
	Warmup int
}

// Validate reports all invalid fields.
func (p Plan) Validate() error {
	var errs []error
	if p.Turns < 1 {
		errs = append(errs, fmt.Errorf("bench plan: turns is %d; it must be at least 1", p.Turns))
	}
	if p.Rounds < 0 || p.Warmup < 0 {
		errs = append(errs, fmt.Errorf("bench plan: rounds is %d and warmup is %d; they must not be negative", p.Rounds, p.Warmup))
	}
	return errors.Join(errs...)
}

// Comparison is the result of one plan.
type Comparison struct {
	Title  string `json:"title"`
	Turns  int    `json:"turns_per_slice"`
	Rounds int    `json:"rounds"`
	// Series has one entry for each contender, the base first.
	Series []Series `json:"series"`
	// Ratios has one entry for each contender except the base.
	Ratios []Ratio `json:"ratios"`
}

// Series has the measurements of one contender.
type Series struct {
	Name string `json:"name"`
	// Rate is in turns per second.
	Rate Spread `json:"turns_per_second"`
	// CPU is the CPU time of this process for each turn, in microseconds. It
	// includes servers in this process and programs that the slice waited for.
	// It is 0 if the system does not report it.
	CPU Spread `json:"cpu_us_per_turn"`
	// Allocated is the heap memory allocated for each turn, in bytes.
	Allocated Spread `json:"allocated_bytes_per_turn"`
}

// Ratio compares a contender with the base, round by round.
type Ratio struct {
	Of   string `json:"of"`
	Over string `json:"over"`
	// Rate above 1 means that the contender is faster than the base.
	Rate Spread `json:"rate"`
	// CPU above 1 means that the contender needs more CPU time than the base.
	// This is useful also on a busy machine. It is 0 if the system does not
	// report it.
	CPU Spread `json:"cpu"`
}

// slice has the measurements of one slice.
type slice struct{ rate, cpu, allocated float64 }

// Compare runs the plan. The results of others are divided by those of base.
func Compare(ctx context.Context, p Plan, base Contender, others ...Contender) (Comparison, error) {
	if err := p.Validate(); err != nil {
		return Comparison{}, err
	}
	if p.Rounds == 0 {
		p.Rounds = 9
	}
	if p.Warmup == 0 {
		p.Warmup = p.Turns
	}
	all := append([]Contender{base}, others...)
	for _, c := range all {
		if err := c.Turns(ctx, p.Warmup); err != nil {
			return Comparison{}, fmt.Errorf("warm up %s: %w", c.Name(), err)
		}
	}
	slices := make([][]slice, len(all))
	for round, k := range measure.Order(p.Rounds, len(all)) {
		s, err := runSlice(ctx, all[k], p.Turns)
		if err != nil {
			return Comparison{}, fmt.Errorf("round %d of %s: %w", round, all[k].Name(), err)
		}
		slices[k] = append(slices[k], s)
	}
	return summarize(p, all, slices), nil
}

// runSlice runs and measures one slice.
func runSlice(ctx context.Context, c Contender, n int) (slice, error) {
	runtime.GC()
	alloc, cpu, begin := allocatedBytes(), cpuTime(), time.Now()
	if err := c.Turns(ctx, n); err != nil {
		return slice{}, err
	}
	took := time.Since(begin)
	if took <= 0 {
		return slice{}, fmt.Errorf("%d turns were too fast to measure; use more turns", n)
	}
	turns := float64(n)
	return slice{
		rate:      turns / took.Seconds(),
		cpu:       float64((cpuTime() - cpu).Microseconds()) / turns,
		allocated: float64(allocatedBytes()-alloc) / turns,
	}, nil
}

func summarize(p Plan, all []Contender, slices [][]slice) Comparison {
	c := Comparison{Title: p.Title, Turns: p.Turns, Rounds: p.Rounds}
	for k, contender := range all {
		spread := func(value func(s, base slice) float64) Spread {
			return SpreadOf(measure.ByRound(slices[k], slices[0], value))
		}
		c.Series = append(c.Series, Series{
			Name:      contender.Name(),
			Rate:      spread(func(s, _ slice) float64 { return s.rate }),
			CPU:       spread(func(s, _ slice) float64 { return s.cpu }),
			Allocated: spread(func(s, _ slice) float64 { return s.allocated }),
		})
		if k > 0 {
			c.Ratios = append(c.Ratios, Ratio{
				Of: contender.Name(), Over: all[0].Name(),
				Rate: spread(func(s, base slice) float64 { return s.rate / base.rate }),
				CPU: spread(func(s, base slice) float64 {
					if base.cpu == 0 {
						return 0
					}
					return s.cpu / base.cpu
				}),
			})
		}
	}
	return c
}
