package cli

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/doctor"
	"focus/cmd/internal/job/kinds"
	"focus/internal/fault/notice"
	"focus/policy/server"
)

// isServer reports whether the argument of doctor is meant as an address.
func isServer(arg string) bool {
	_, err := os.Stat(arg)
	return strings.Contains(arg, "://") || err != nil && kinds.IsHostAndPort(arg)
}

func serverFlags(c *cobra.Command, s *server.Config) {
	c.Flags().StringVar(&s.Model, "model", "", "with a URL: the `name` of the model or adapter; default: the server's base model")
	c.Flags().StringVar(&s.Tokenizer, "tokenizer", "", "with a URL: the served `model`, as a folder or a name; default: what the server names")
	c.Flags().StringVar(&s.APIKeyEnv, "api-key-env", "", "with a URL: the environment `variable` that has the server's key")
}

func doctorServer(c *cobra.Command, s server.Config) error {
	warnings := new(notice.Channel)
	ShowWarnings(c.ErrOrStderr(), warnings)
	s.Notice = c.ErrOrStderr()
	s.Warnings = warnings
	r, err := doctor.ExamineServer(c.Context(), s)
	if err != nil {
		return refused(err)
	}
	if asJSON, _ := c.Flags().GetBool("json"); asJSON {
		err = printJSON(c.OutOrStdout(), r)
	} else {
		_, err = io.WriteString(c.OutOrStdout(), serverText(r, s))
	}
	switch {
	case err != nil:
		return &exit{ExitBroke, err}
	case r.Kind == "unknown":
		return &exit{ExitRefused, nil}
	case r.Kind != "server":
		return &exit{ExitProblems, nil}
	}
	return nil
}

// findingsText indents all lines of a value, so that no text of a model or a server can look like a finding.
func findingsText(findings []doctor.Finding) string {
	var b strings.Builder
	for _, f := range findings {
		name := f.Name
		for line := range strings.SplitSeq(safe(f.Value), "\n") {
			fmt.Fprintf(&b, "%-12s %s\n", name, line)
			name = ""
		}
		if f.Advice != "" {
			fmt.Fprintf(&b, "%-12s -> %s\n", "", f.Advice)
		}
	}
	return b.String()
}

func serverText(r doctor.ServerReport, s server.Config) string {
	var b strings.Builder
	verdict := map[string]string{
		"server":  "can be used for training",
		"openai":  "works as a chat API, for evaluation and as a judge; training also needs token ids",
		"none":    "cannot be used",
		"unknown": "none yet: token ids can only be tried with the model's tokenizer",
	}[r.Kind]
	if r.Untried && r.Kind == "openai" {
		verdict += ", which were not tried"
	}
	fmt.Fprintf(&b, "%-12s %s\n", "verdict", verdict)
	b.WriteString(findingsText(r.Findings))
	address, err := url.Parse(s.URL)
	if err != nil || r.Kind == "none" || r.Kind == "unknown" {
		return b.String()
	}
	fmt.Fprintf(&b, "\nthe job file needs\n  policy:\n    kind: %s\n    url: %s\n    model: %q\n", r.Kind, address.Redacted(), r.Model)
	if s.Tokenizer != "" && r.Kind == "server" {
		fmt.Fprintf(&b, "    tokenizer: %q\n", s.Tokenizer)
	}
	if s.APIKeyEnv != "" {
		fmt.Fprintf(&b, "    api_key_env: %s\n", s.APIKeyEnv)
	}
	return b.String()
}
