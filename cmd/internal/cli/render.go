package cli

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"focus/internal/client/hub"
	"focus/policy/render"
)

func renderCommand() *cobra.Command {
	var messages, tools string
	var kwargs []string
	var asJSON, finished bool
	var o render.Options
	c := &cobra.Command{
		Use:   "render MODEL --messages FILE",
		Short: "Show a conversation as the model gets it, by its chat template",
		Long: `Render prints a conversation as the model gets it: the text, which bytes come from which
message, and the token ids. MODEL is the name of a model on Hugging Face, or a folder with
tokenizer.json and the chat template, which is chat_template.jinja or a part of
tokenizer_config.json. Messages and tools are JSON lists in the format of transformers.`,
		Example: "  focus render Qwen/Qwen3-0.6B --messages talk.json --kwarg enable_thinking=false",
		Args:    exactly(1, "one model: its folder, or its name, such as Qwen/Qwen3-0.6B"),
		RunE: func(c *cobra.Command, args []string) error {
			var err error
			if o.Kwargs, err = parseKwargs(kwargs); err != nil {
				return refused(err)
			}
			r, err := renderFiles(c, args[0], messages, tools, o, !finished)
			if err != nil {
				return refused(err)
			}
			if asJSON {
				err = printJSON(c.OutOrStdout(), r)
			} else {
				err = writeRendered(c.OutOrStdout(), r)
			}
			if err != nil {
				return &exit{ExitBroke, err}
			}
			return nil
		},
	}
	c.Flags().StringVar(&messages, "messages", "", "a JSON `file` with a list of messages")
	c.Flags().StringVar(&tools, "tools", "", "a JSON `file` with a list of tools")
	c.Flags().StringArrayVar(&kwargs, "kwarg", nil, "a variable of the chat template, `key=value`; the value is JSON or text; can be repeated")
	c.Flags().StringVar((*string)(&o.Tokens), "tokens", string(render.TaskTags), "`task`, safe or hf-exact: which text in messages can become control tokens, as policy.tokens")
	c.Flags().StringVar(&o.Date, "date", "", "today's `date` for chat templates that ask for it, such as 2026-01-31")
	c.Flags().BoolVar(&finished, "finished", false, "the conversation is finished: leave out the beginning of the next reply")
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return c
}

// parseKwargs reads key=value. A value that is not JSON is text.
func parseKwargs(list []string) (map[string]any, error) {
	out := map[string]any{}
	for _, s := range list {
		key, text, ok := strings.Cut(s, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("--kwarg %q: want key=value", s)
		}
		var v any = text
		if json.Valid([]byte(text)) {
			v = json.RawMessage(text)
		}
		out[key] = v
	}
	return out, nil
}

func renderFiles(c *cobra.Command, model, messages, tools string, o render.Options, next bool) (render.Rendered, error) {
	var none render.Rendered
	if messages == "" {
		return none, fmt.Errorf("--messages is missing: name a JSON file with a list of messages")
	}
	talk, err := os.ReadFile(messages)
	if err != nil {
		return none, fmt.Errorf("--messages: %w", err)
	}
	var schemas []byte
	if tools != "" {
		if schemas, err = readTools(tools); err != nil {
			return none, err
		}
	}
	folder, err := hub.Tokenizer(c.Context(), model, c.ErrOrStderr(), nil)
	if err != nil {
		return none, err
	}
	t, err := render.LoadTemplate(os.DirFS(folder), o)
	if err != nil {
		return none, fmt.Errorf("model folder %s: %w", folder, err)
	}
	return t.RenderJSON(talk, schemas, next)
}

// writeRendered prints a rendered conversation for a person.
func writeRendered(w io.Writer, r render.Rendered) error {
	b := bufio.NewWriter(w)
	fmt.Fprintf(b, "text, %d bytes\n%s\n", len(r.Text), r.Text)
	fmt.Fprintf(b, "\nfrom messages and tools, %d spans\n", len(r.Content))
	for _, s := range r.Content {
		from := "tools"
		if s.Message >= 0 {
			from = fmt.Sprintf("message %d", s.Message)
		}
		fmt.Fprintf(b, "%6d–%-6d %-11s %q\n", s.Start, s.End, from, r.Text[s.Start:s.End])
	}
	if len(r.Generation) > 0 {
		fmt.Fprintf(b, "\nmarked as the assistant's, %d spans\n", len(r.Generation))
		for _, s := range r.Generation {
			fmt.Fprintf(b, "%6d–%-6d %q\n", s.Start, s.End, r.Text[s.Start:s.End])
		}
	}
	fmt.Fprintf(b, "\nids, %d\n", len(r.IDs))
	for i, id := range r.IDs {
		if sep := " "; i > 0 {
			if i%16 == 0 {
				sep = "\n"
			}
			b.WriteString(sep)
		}
		fmt.Fprint(b, id)
	}
	b.WriteString("\n")
	return b.Flush()
}
