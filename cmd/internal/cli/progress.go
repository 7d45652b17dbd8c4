package cli

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/text/figures"
)

// plainEvery is the time between two lines of progress if the output is not a terminal.
const plainEvery = 5 * time.Second

// progress shows the state of a run. On a terminal it is one line that is overwritten.
type progress struct {
	w     io.Writer
	quiet bool
	// width returns the current columns of the terminal. It is nil if w is not one.
	width func() int
	// mu protects the line, because warnings come from any goroutine.
	mu    sync.Mutex
	shown bool
	last  float64
	pace  pace
}

func newProgress(w io.Writer, quiet bool) *progress {
	p := &progress{w: w, quiet: quiet}
	if f := terminalOf(w); f != nil && os.Getenv("TERM") != "dumb" {
		p.width = func() int {
			width, _, err := term.GetSize(int(f.Fd()))
			if err != nil || width < 1 {
				return 80
			}
			return width
		}
	}
	return p
}

// eraseLine moves to the first column and clears the line.
const eraseLine = "\r\x1b[K"

func (p *progress) report(now rundir.Progress) {
	p.pace.add(now)
	if p.quiet || p.width == nil && now.Elapsed-p.last < plainEvery.Seconds() {
		return
	}
	parts := progressParts(&p.pace)
	p.last = now.Elapsed
	if p.width == nil {
		fmt.Fprintln(p.w, strings.Join(parts, "  "))
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shown = true
	fmt.Fprint(unfiltered(p.w), eraseLine, escaped(fitting(parts, p.width()-1)))
}

func (p *progress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	p.pace, p.last = pace{}, 0 // an evaluation goes on with its next model
	p.shown = false
}

func (p *progress) erase() {
	if p.shown {
		fmt.Fprint(unfiltered(p.w), eraseLine)
	}
}

// warn prints a warning, whether or not progress is shown. It is safe for concurrent use.
func (p *progress) warn(w notice.Warning) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l, ok := p.w.(*jsonLog); ok {
		l.warn(w)
		return
	}
	p.erase()
	fmt.Fprintln(p.w, "warning:", safe(w.String()))
}

// ShowWarnings prints the warnings of a command that has no line of progress.
func ShowWarnings(w io.Writer, warnings *notice.Channel) {
	warnings.Listen(newProgress(w, false).warn)
}

// progressParts returns the state of a run, the most important part first.
func progressParts(p *pace) []string {
	now := p.now
	done := fmt.Sprintf("%d", now.Finished)
	if now.Rollouts > 0 {
		done = fmt.Sprintf("%d/%d", now.Finished, now.Rollouts)
	}
	parts := []string{fmt.Sprintf("%s rollouts %s", clock(now.Elapsed), done)}
	if now.Waiting > 0 {
		parts = append(parts, "waiting for a server since "+clock(now.Waited))
	} else if eta, known := p.eta(); known {
		parts = append(parts, "ETA "+clock(eta))
	}
	if now.Scored > 0 {
		parts = append(parts, "reward "+figures.Mean(mean(now.Reward, now.Scored)))
	}
	if s := causes(now.Failures); s != "" {
		parts = append(parts, "failures "+s)
	}
	if s := causes(now.ValueFailures); s != "" {
		parts = append(parts, "no value "+s)
	}
	parts = append(parts, p.rates()...)
	return append(parts, fmt.Sprintf("%d in flight", now.InFlight))
}

// fitting joins the parts that fit into a line of width characters. A line that
// wraps cannot be overwritten.
func fitting(parts []string, width int) string {
	line := ""
	for i, part := range parts {
		if i > 0 {
			part = "  " + part
		}
		if utf8.RuneCountInString(line+part) <= width {
			line += part
		}
	}
	return line
}

func clock(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}

func percent(n, of int) string {
	if of == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f %%", 100*float64(n)/float64(of))
}

// largestFirst returns the names of counts in the order of their size.
func largestFirst[K ~string](m map[K]int) []K {
	return slices.SortedFunc(maps.Keys(m), func(a, b K) int {
		if m[a] != m[b] {
			return m[b] - m[a]
		}
		return strings.Compare(string(a), string(b))
	})
}

// causes lists counts by name, the largest first.
func causes[K ~string](m map[K]int) string {
	keys := largestFirst(m)
	parts := make([]string, len(keys))
	for i, k := range keys {
		parts[i] = fmt.Sprintf("%s %d", k, m[k])
	}
	return strings.Join(parts, ", ")
}
