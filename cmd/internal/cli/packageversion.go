package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"focus/internal/host/release"
)

// packageFlag has the version of the Python package that has started the command. Only the package of the same release
// is served, so their messages need no other compatibility. A variable would not do, because the releases up to 0.8.0
// would ignore it, while they refuse this flag.
const packageFlag = "package-version"

const installBoth = "install both together, with `pip install .` in a clone of focus"

// checkPackage lets each command refuse a Python package of another version.
func checkPackage(root *cobra.Command) {
	flags := root.PersistentFlags()
	version := flags.String(packageFlag, "", "the `version` of the Python package that starts the command")
	flags.Lookup(packageFlag).Hidden = true
	root.PersistentPreRunE = func(*cobra.Command, []string) error {
		if *version == "" || *version == release.Number {
			return nil
		}
		return refused(fmt.Errorf("the Python package has the version %s, and the program has %s: %s", *version, release.Number, installBoth))
	}
}

// requirePackage refuses a caller that uses the package's private messages, and has not named its version.
func requirePackage(c *cobra.Command) error {
	if c.Flags().Changed(packageFlag) {
		return nil
	}
	return refused(errors.New("the Python package is older than the program, which has the version " + release.Number + ": " + installBoth))
}
