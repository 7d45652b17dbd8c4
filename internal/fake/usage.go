package fake

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

const description = `Fake-server is a vLLM server without a model. It answers /v1/completions with random token
ids, at once or after the latency that you set. It can also fail as real servers do. The
first line that it prints is its URL. GET /stats counts the requests that it got.

A rule of --fault is a fault and its conditions: every=N, share=0.1, attempts=N, from=N, to=N,
delay=3s, retry_after=2. The faults:
`

// writeUsage writes the help in the format of the other commands of focus.
func writeUsage(w io.Writer, flags *flag.FlagSet) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	var text strings.Builder
	text.WriteString(description)
	for _, f := range Faults() {
		fmt.Fprintf(&text, "  %-18s %s\n", f, f.Sentence())
	}
	text.WriteString("\nUsage:\n  focus fake-server [flags]\n\nFlags:\n")
	flags.VisitAll(func(f *flag.Flag) {
		kind, usage := flag.UnquoteUsage(f)
		value := f.DefValue
		if kind == "string" {
			value = strconv.Quote(value)
		}
		if !slices.Contains([]string{"", "0", "0s", "false"}, f.DefValue) {
			usage += " (default " + value + ")"
		}
		fmt.Fprintf(&text, "      --%s %s\t%s\n", f.Name, kind, usage)
	})
	if _, err := io.WriteString(table, text.String()+"  -h, --help\thelp for fake-server\n"); err != nil {
		return err
	}
	return table.Flush()
}
