package job

import (
	"cmp"
	"context"
	"errors"

	"focus/internal/batch/engine"
	"focus/internal/resume/replies"
	"focus/policy"
)

// OpenModel is the policy of an open job. It loads the weights of a run, and compares the policy with earlier runs.
type OpenModel struct {
	Policy policy.Policy
	// Can has the abilities of the policy, after its server was probed.
	Can policy.Abilities
	// Files is the folder that the policy has opened.
	Files Model

	// borrowed says that the policy belongs to another job, as in an evaluation during a training.
	borrowed bool
	// driven says that the job serves a trainer.
	driven bool
}

// bind makes the policy's waits for a server, while it renders prompts with images, end with ctx until release is
// called. It does nothing for a borrowed policy, because the end of an evaluation must not cancel the prompts of the
// training that goes on.
func (m *OpenModel) bind(ctx context.Context) (release func()) {
	bind := m.Policy.Abilities().Bind
	if bind == nil || m.borrowed {
		return func() {}
	}
	return bind(ctx)
}

func (m *OpenModel) taskModel() *taskModel { return &taskModel{m.Policy, &m.Can} }

// differencesFromLog lists how the policy differs from the policy that each file of another run's log of replies
// describes. It writes nothing.
func (m *OpenModel) differencesFromLog(dir string) ([]replies.Difference, error) {
	if _, err := replies.HeaderIn(dir); err != nil {
		return nil, errors.New("its log of replies is empty or damaged")
	}
	log, err := replies.Open(dir, engine.HeaderOf(m.Policy))
	if err != nil {
		return nil, err
	}
	return log.Differences(), log.Close()
}

// Model names the folder from which a policy reads its tokenizer. Weights says that the policy also reads its weights
// from there.
type Model struct {
	Folder  string
	Weights bool
}

// Known returns the folder of the model if it is known before the policy is built, as on a worker that has got a copy.
// Otherwise the result is empty. m may be nil.
func (m *Model) Known() string { return cmp.Or(m, &Model{}).Folder }

// Found records the folder that the policy has opened. m may be nil.
func (m *Model) Found(opened Model) {
	if m != nil {
		*m = opened
	}
}
