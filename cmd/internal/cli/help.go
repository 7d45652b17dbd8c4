package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"focus/cmd/internal/cli/manual"
	"focus/docs"
	"focus/internal/fault/notice"
	"focus/internal/fault/suggest"
)

func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [TOPIC | COMMAND | CODE]",
		Short: "Print a guide, or the help of a command; without a name, list the guides",
		Long: `Help prints a page of the manual, which is part of the program. If a guide and a command have the
same name, it prints both. For the code of a warning, it prints the cause and the fix.`,
		Example:           "  focus help tutorial\n  focus help folds | less\n  focus help reference/keys\n  focus help run\n  focus help reply-cut",
		ValidArgsFunction: completeHelp,
		RunE: func(c *cobra.Command, args []string) error {
			pages, err := manual.Read(docs.Pages())
			if err != nil {
				return &exit{ExitBroke, err}
			}
			if len(args) == 0 {
				return listTopics(c.Root(), pages)
			}
			return showHelp(c.Root(), pages, args)
		},
	}
}

func listTopics(root *cobra.Command, pages manual.Manual) error {
	root.InitDefaultHelpFlag()
	if err := root.Help(); err != nil {
		return err
	}
	var b strings.Builder
	b.WriteString("\nTopics of \"focus help TOPIC\":\n")
	for _, p := range pages {
		fmt.Fprintf(&b, "  %-24s %s\n", p.Topic, p.Title())
	}
	_, err := io.WriteString(root.OutOrStdout(), b.String())
	return err
}

func showHelp(root *cobra.Command, pages manual.Manual, args []string) error {
	out := root.OutOrStdout()
	named, _, err := root.Find(args)
	isCommand := err == nil && named != root
	topic := strings.Join(args, "/")
	if entry, isCode := notice.Find(topic); isCode {
		return explainWarning(out, entry)
	}
	page, isPage := pages.Find(topic)
	if !isPage && !isCommand {
		page, isPage = pages.Find("reference/" + topic)
	}
	if !isPage && !isCommand {
		return refused(unknownTopic(root, pages, topic))
	}
	if isPage {
		text := pages.Text(page, proseWidth(out))
		if isCommand {
			text += fmt.Sprintf("\n## The command %[1]s\n\n`%[1]s --help` prints only this part.\n\n", named.CommandPath())
		}
		if _, err := io.WriteString(out, text); err != nil {
			return &exit{ExitBroke, err}
		}
	}
	if !isCommand {
		return nil
	}
	named.InitDefaultHelpFlag()
	return named.Help()
}

func explainWarning(out io.Writer, e notice.Entry) error {
	choice := "In a job, `warnings: {%[1]s: ignore}` silences it, and `warnings: {%[1]s: error}` stops the job at it.\n"
	if e.Stops {
		choice = "It stops the job. If you mean the job as it is, write `warnings: {%[1]s: ignore}`.\n"
	}
	if _, err := fmt.Fprintf(out, "warning  %s\ncause    %s\nfix      %s\n\n"+choice, e.Code, e.Cause, e.Cure); err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

func unknownTopic(root *cobra.Command, pages manual.Manual, topic string) error {
	root.SuggestionsMinimumDistance = 1
	near := append(root.SuggestionsFor(topic), pages.Near(topic)...)
	if code := suggest.Typo(topic, notice.Names()); code != "" {
		near = append(near, code)
	}
	if len(near) == 0 {
		return fmt.Errorf("no topic or command is called %q; `focus help` lists them", topic)
	}
	var unique []string
	for _, name := range near {
		if !slices.Contains(unique, name) {
			unique = append(unique, name)
		}
	}
	return fmt.Errorf("no topic or command is called %q; the nearest are: %s. `focus help` lists all", topic, strings.Join(unique, ", "))
}

// proseWidth returns 0 for a pipe or a file, so that grep finds whole sentences.
func proseWidth(w io.Writer) int {
	terminal := terminalOf(w)
	if terminal == nil {
		return 0
	}
	width, _, err := term.GetSize(int(terminal.Fd()))
	if err != nil {
		return 0
	}
	return min(width, 110)
}

func completeHelp(c *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var all []cobra.Completion
	if parent, _, err := c.Root().Find(args); err == nil {
		for _, sub := range parent.Commands() {
			all = append(all, cobra.CompletionWithDesc(sub.Name(), sub.Short))
		}
	}
	if pages, err := manual.Read(docs.Pages()); err == nil && len(args) == 0 {
		for _, p := range pages {
			all = append(all, cobra.CompletionWithDesc(p.Topic, p.Title()))
		}
	}
	return slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, typed) }), cobra.ShellCompDirectiveNoFileComp
}
