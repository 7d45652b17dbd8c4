package cli

import (
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"focus/dataset"
)

func inspectTree(c *cobra.Command, run *dataset.Run, name string, all, asJSON bool) error {
	tree, err := run.Tree(name)
	if err != nil {
		return refused(err)
	}
	if asJSON {
		err = printJSON(c.OutOrStdout(), tree)
	} else {
		d := drawingFor(c.OutOrStdout())
		d.All = all
		err = d.WriteText(unfiltered(c.OutOrStdout()), tree) // the drawing makes its texts safe itself
	}
	if err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

// drawingFor cuts lines and uses colours only on a terminal. It uses no colours if
// NO_COLOR is set (no-color.org).
func drawingFor(w io.Writer) dataset.Drawing {
	f := terminalOf(w)
	if f == nil {
		return dataset.Drawing{}
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		width = 0
	}
	return dataset.Drawing{Width: width, Color: os.Getenv("NO_COLOR") == ""}
}
