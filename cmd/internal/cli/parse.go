package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"focus/internal/fault/suggest"
	"focus/internal/testkit/parsecases"
	"focus/parser"
	"focus/rollout"
)

// parseFlags are the flags of parse.
type parseFlags struct {
	dialect, tools, cases       string
	accept                      []string
	thinking, truncated, asJSON bool
}

func parseCommand() *cobra.Command {
	var f parseFlags
	c := &cobra.Command{
		Use:   "parse --dialect NAME FILE",
		Short: "Show what a parser reads in a reply of a model",
		Long: `Parse shows what a parser reads in a reply of a model: content, reasoning, tool calls, and
every attempt at a tool call with its position in bytes and its mistake. FILE contains the
text of the reply without the token that ended it; - is standard input.

Use --tools to give the tools that the model had. Some dialects only read calls of these
tools, and some need the schemas to know the types of the arguments.

With --cases, parse checks a file of test cases instead. Each line is a JSON object with id,
dialect, start, tools, text and want. The file may be compressed with gzip. Parse prints each
case with another result than want. --dialect then selects the cases of one dialect.

Dialects:
` + dialectTable() + `
Mistakes that --accept allows ("focus help reference/models" explains them):
  ` + string(parser.MissingMarker) + `  the marker before a complete tool call is missing
  ` + string(parser.DuplicateKeys) + `  a key is written twice; the last value counts
  ` + string(parser.CompleteCalls) + `  a call is broken, and the complete calls beside it are used

Exit codes: 0 the reply was parsed, or no case differs; 1 a case differs; 2 the arguments or
a file cannot be used.`,
		Example: "  focus parse --dialect qwen3_xml --tools tools.json reply.txt\n" +
			"  focus parse --dialect hermes --thinking --json - < reply.txt\n" +
			"  focus parse --cases cases.jsonl.gz --dialect glm",
		Args: func(_ *cobra.Command, args []string) error {
			if f.cases != "" {
				return exactly(0, "none with --cases")(nil, args)
			}
			return exactly(1, "one file with a reply, or - for standard input")(nil, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if f.cases != "" {
				return f.check(c.OutOrStdout())
			}
			return f.parse(c.InOrStdin(), c.OutOrStdout(), args[0])
		},
	}
	c.Flags().StringVar(&f.dialect, "dialect", "", "the `name` of the dialect, as in a job's parser section")
	c.Flags().StringVar(&f.tools, "tools", "", "a JSON `file` with a list of tools, in the format of OpenAI or as plain schemas")
	c.Flags().BoolVar(&f.thinking, "thinking", false, "the reply begins inside the reasoning, because the prompt opened it")
	c.Flags().BoolVar(&f.truncated, "truncated", false, "the reply was truncated by a token limit")
	c.Flags().StringSliceVar(&f.accept, "accept", nil, "`mistakes` that do not stop a tool call, separated by commas")
	c.Flags().StringVar(&f.cases, "cases", "", "check this `file` of test cases")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print as JSON; with --cases, one line for each case that differs")
	for _, alone := range []string{"tools", "thinking", "truncated"} {
		notTogether(c, "cases", alone)
	}
	return c
}

// parser returns the parser of a dialect, with the leniencies of the flags.
func (f parseFlags) parser(name string) (parser.Parser, error) {
	d, err := dialect(name)
	if err != nil {
		return nil, err
	}
	var accept []parser.Leniency
	for _, l := range f.accept {
		accept = append(accept, parser.Leniency(strings.TrimSpace(l)))
	}
	lenient, err := parser.Accept(d.New(), accept...)
	if err != nil {
		return nil, fmt.Errorf("accept: %w", err)
	}
	return lenient, nil
}

// dialect returns the dialect with a name, or an error that suggests a similar name.
func dialect(name string) (parser.Dialect, error) {
	d, ok := parser.Named(name)
	if !ok {
		return d, fmt.Errorf("no dialect is called %q%s", name, suggest.Nearest(name, dialectNames()))
	}
	return d, nil
}

func dialectNames() []string {
	var names []string
	for _, d := range parser.Dialects() {
		names = append(names, d.Name)
	}
	return names
}

// dialectTable lists the names for the help text.
func dialectTable() string {
	var b strings.Builder
	for row := range slices.Chunk(dialectNames(), 6) {
		b.WriteString("  " + strings.Join(row, ", ") + "\n")
	}
	return b.String()
}

// parse reads one reply.
func (f parseFlags) parse(stdin io.Reader, w io.Writer, path string) error {
	if f.dialect == "" {
		return refused(errors.New("--dialect is missing: name the dialect of the model's family; focus parse --help lists them"))
	}
	p, err := f.parser(f.dialect)
	if err != nil {
		return refused(err)
	}
	var tools parsecases.Tools
	if f.tools != "" {
		list, err := readTools(f.tools)
		if err != nil {
			return refused(err)
		}
		if err := json.Unmarshal(list, &tools); err != nil {
			return refused(fmt.Errorf("--tools: %s: %w", f.tools, err))
		}
	}
	text, err := readText(stdin, path)
	if err != nil {
		return refused(fmt.Errorf("read the reply: %w", err))
	}
	r := byteReply(text)
	r.Tools, r.Thinking = tools, f.thinking
	if f.truncated {
		r.Finish, r.Matched = rollout.FinishLength, -1
	}
	out := reading(p.Parse(r))
	if f.asJSON {
		err = printJSON(w, out)
	} else {
		err = out.write(w, text)
	}
	if err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

func readText(stdin io.Reader, path string) (string, error) {
	if path == "-" {
		b, err := io.ReadAll(stdin)
		return string(b), err
	}
	b, err := os.ReadFile(path)
	return string(b), err
}

// readTools reads a file of tools, which is a JSON list, or null for no tools.
func readTools(path string) (json.RawMessage, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("--tools: %w", err)
	}
	var list []json.RawMessage
	if err := json.Unmarshal(b, &list); err != nil {
		return nil, fmt.Errorf("--tools: %s is not a JSON list of tools", path)
	}
	return b, nil
}
