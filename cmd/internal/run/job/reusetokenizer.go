package job

import (
	"errors"
	"fmt"

	"focus/internal/hub"
	"focus/policy"
)

// ReusedTokenizer is for a policy that has asked its server for the model, and got this error. If the server is off,
// it returns the folder of the model that the reused run names. Otherwise it returns the error. [reused.same]
// compares the tokenizer and the template by their hashes.
func ReusedTokenizer(d Deps, asked error) (folder string, err error) {
	// The model of a teacher is built with other Deps, and is not the one that the run names.
	l := d.live
	if l == nil || d.Model != &l.Model.Files || l.Plan.reused == nil || !errors.Is(asked, policy.ErrNoServer) {
		return "", asked
	}
	old := l.Plan.reused.run.Policy
	for _, name := range []string{old.Weights.Root, old.Model} {
		if folder, missing := hub.Tokenizer(d.Context, name, d.Notice); missing == nil {
			return folder, nil
		}
	}
	return "", fmt.Errorf("%w. To go on without the server, set policy.tokenizer to the folder or the name of the model %q", asked, old.Model)
}
