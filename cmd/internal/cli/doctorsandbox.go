package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"focus/internal/sandbox"
)

// sandboxReport is what `focus doctor` prints without an argument.
type sandboxReport struct {
	// Terminal and Tests are the isolations of `env: terminal` and `reward: tests`, or empty where there is none.
	Terminal sandbox.Isolation `json:"terminal"`
	Tests    sandbox.Isolation `json:"tests"`
	// Isolation describes the best of them, as the start of a job does.
	Isolation string `json:"isolation"`
	Cgroups   bool   `json:"cgroups"`
	// Users is the number of user ids in a sandbox of namespaces, and Files says where it keeps its files.
	Users int    `json:"users"`
	Files string `json:"files"`
	// Problems and Cures are sentences for a person.
	Problems []string `json:"problems"`
	Cures    []string `json:"cures"`
}

// doctorSandbox tries sandboxes in the folder dir, and prints the report with write.
func doctorSandbox(c *cobra.Command, dir string, write func(sandboxReport, io.Writer) error) error {
	r := examineSandboxes(c.Context(), sandbox.Config{Dir: dir})
	if err := c.Context().Err(); err != nil {
		return &exit{ExitInterrupt, err}
	}
	if err := write(r, c.OutOrStdout()); err != nil {
		return &exit{ExitBroke, err}
	}
	switch {
	case r.Tests == "":
		return &exit{ExitRefused, nil}
	case r.Terminal == "":
		return &exit{ExitProblems, nil}
	}
	return nil
}

func examineSandboxes(ctx context.Context, c sandbox.Config) sandboxReport {
	r := sandboxReport{Problems: []string{}, Cures: []string{}}
	host, err := sandbox.New(ctx, c)
	r.Terminal = r.try(host, err)
	r.Tests = r.Terminal
	if errors.As(err, new(*sandbox.UnavailableError)) {
		r.Tests = r.try(sandbox.NewLandlock(ctx, c, sandbox.LandlockOptions{}))
	}
	return r
}

// try adds to the report what a new host has or lacks, closes it, and returns its isolation.
func (r *sandboxReport) try(host *sandbox.Host, err error) sandbox.Isolation {
	if err != nil {
		r.addFailure(err)
		return ""
	}
	r.Isolation = host.Describe()
	r.Cgroups = host.Cgroups()
	r.Users = host.Users()
	r.Files = host.Files()
	problems, cures := host.Shortcomings()
	r.Problems = append(r.Problems, problems...)
	r.Problems = append(r.Problems, host.Problems()...)
	r.Cures = append(r.Cures, cures...)
	isolation := host.Isolation()
	if err := host.Close(); err != nil {
		r.addFailure(err)
	}
	return isolation
}

func (r *sandboxReport) addFailure(err error) {
	var unavailable *sandbox.UnavailableError
	if !errors.As(err, &unavailable) {
		r.Problems = append(r.Problems, err.Error())
		return
	}
	r.Problems = append(r.Problems, unavailable.Causes...)
	r.Problems = append(r.Problems, "The first error was: "+unavailable.FirstError())
	r.Cures = append(r.Cures, unavailable.Cures...)
}

func (r sandboxReport) writeJSON(w io.Writer) error { return printJSON(w, r) }

func (r sandboxReport) writeText(w io.Writer) error {
	var b strings.Builder
	line := func(name string, value any) { fmt.Fprintf(&b, "%-14s %v\n", name, value) }
	line("env: terminal", cmp.Or(r.Terminal, "no sandbox"))
	line("reward: tests", cmp.Or(r.Tests, "no sandbox"))
	if r.Isolation != "" {
		line("isolation", r.Isolation)
	}
	if r.Cgroups {
		line("cgroups", "yes: the kernel limits memory and processes")
	} else if r.Tests != "" {
		line("cgroups", "no: memory is measured ten times a second")
	}
	if r.Users > 0 {
		line("users", r.Users)
	}
	if r.Files != "" {
		line("files", r.Files)
	}
	for _, problem := range r.Problems {
		line("problem", problem)
	}
	for _, cure := range r.Cures {
		line("fix", cure)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
