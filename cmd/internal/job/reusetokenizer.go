package job

import (
	"errors"
	"fmt"

	"focus/internal/client/hub"
	"focus/policy"
)

// ReusedTokenizer finds a tokenizer for a job that reuses the replies of another run while its server is off. asked is
// the error that the policy got when it asked the server for its model. If no server answers, the result is the folder
// of the model that the reused run names. Otherwise asked is returned. [reused.same] later compares the tokenizer and
// the chat template by their hashes.
func ReusedTokenizer(d Deps, asked error) (folder string, err error) {
	// A teacher is built with another Deps.Model than the policy, and is not the model that the reused run names.
	l := d.live
	if l == nil || d.Model != &l.Model.Files || l.Plan.reused == nil || !errors.Is(asked, policy.ErrNoServer) {
		return "", asked
	}
	old := l.Plan.reused.run.Policy
	for _, name := range []string{old.Weights.Root, old.Model} {
		if folder, missing := hub.Tokenizer(d.Context, name, d.Notice, d.Warnings); missing == nil {
			return folder, nil
		}
	}
	return "", fmt.Errorf("%w. To go on without the server, set policy.tokenizer to the folder or the name of the model %q", asked, old.Model)
}
