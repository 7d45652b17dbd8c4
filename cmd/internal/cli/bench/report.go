package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"strings"

	"focus/cmd/internal/cli/bench/measure"
)

// Report has the results of several comparisons.
type Report struct {
	Machine     Machine      `json:"machine"`
	Comparisons []Comparison `json:"comparisons"`
}

// Machine describes where the results were measured.
type Machine struct {
	OS    string `json:"os"`
	Arch  string `json:"arch"`
	CPUs  int    `json:"cpus"`
	Procs int    `json:"gomaxprocs"`
	Go    string `json:"go"`
}

// ThisMachine describes the machine of this process.
func ThisMachine() Machine {
	return Machine{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU(), Procs: runtime.GOMAXPROCS(0), Go: runtime.Version()}
}

// WriteJSON writes the report for a program.
func (r Report) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	if err := enc.Encode(r); err != nil {
		return fmt.Errorf("write bench report: %w", err)
	}
	return nil
}

// WriteText writes the report for a person.
func (r Report) WriteText(w io.Writer) error {
	m := r.Machine
	var b strings.Builder
	fmt.Fprintf(&b, "%s/%s, %d CPUs, GOMAXPROCS %d, %s\n", m.OS, m.Arch, m.CPUs, m.Procs, m.Go)
	for _, c := range r.Comparisons {
		c.text(&b)
	}
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("write bench report: %w", err)
	}
	return nil
}

func (c Comparison) text(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s (%d rounds of %d turns; median, min … max)\n", c.Title, c.Rounds, c.Turns)
	var table measure.Table
	table.Add("", "turns/s", "CPU µs/turn", "KiB/turn")
	for _, s := range c.Series {
		table.Add(s.Name, s.Rate.text(0, 1), s.CPU.text(1, 1), s.Allocated.text(1, 1024))
	}
	for _, r := range c.Ratios {
		table.Add(r.Of+" / "+r.Over, r.Rate.text(2, 1), r.CPU.text(2, 1), "")
	}
	b.WriteString(table.String())
}

// text formats s in units of unit.
func (s Spread) text(decimals int, unit float64) string {
	return measure.Range(decimals, s.Median/unit, s.Min/unit, s.Max/unit)
}
