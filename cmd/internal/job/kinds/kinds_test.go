package kinds

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/reward"
	"focus/env/terminal"
	"focus/internal/config"
)

func TestNoBuiltinKindIsBuiltToLearnItsNeeds(t *testing.T) {
	r := Builtin()
	for _, name := range r.Envs.Kinds() {
		assert.NotNil(t, job.KindOf(&r.Envs, config.Section{Kind: name}).Needs, "env: %s", name)
	}
	for _, name := range r.Rewards.Kinds() {
		assert.NotNil(t, job.KindOf(&r.Rewards, config.Section{Kind: name}).Needs, "reward: %s", name)
	}
}

// A job that plays reads the abilities, and `focus tasks` and the check of a resume read the description.
func TestTheDescriptionOfTerminalAgreesWithItsAbilities(t *testing.T) {
	e, err := terminal.New(terminal.Config{}, terminal.Job{})
	require.NoError(t, err)
	can := e.Abilities()
	want := &job.Needs{MaxSteps: can.MaxSteps, MaxTokens: can.MaxTokens, Terminal: can.Terminal != nil}
	assert.Equal(t, want, job.KindOf(&Builtin().Envs, config.Section{Kind: terminal.Name}).Needs)
}

func TestAUsersKindIsAskedAlsoUnderABuiltinName(t *testing.T) {
	r := Builtin()
	RegisterEnv(r, terminal.Name, "", func(none) (env.Env, error) { return nil, nil })
	RegisterReward(r, "tests", "", func(none) (reward.Reward, error) { return reward.Env(), nil })
	assert.Nil(t, job.KindOf(&r.Envs, config.Section{Kind: terminal.Name}).Needs)
	assert.Nil(t, job.KindOf(&r.Rewards, config.Section{Kind: "tests"}).Needs)
}

func TestWhichRewardsLookForAnAnswer(t *testing.T) {
	r := Builtin()
	want := map[string]job.AnswerSearch{
		"exact": job.AnswerAnywhere, "number": job.AnswerAnywhere, "choice": job.AnswerAnywhere, "math": job.AnswerAnywhere,
		"regex": job.AnswerByPattern, "tests": job.AnswerIsCode,
	}
	for _, name := range append(r.Rewards.Kinds(), "mine") {
		section := config.Section{Kind: name}
		assert.Equal(t, want[name], job.KindOf(&r.Rewards, section).Answer, name)

		RegisterReward(r, name, "", func(none) (reward.Reward, error) { return reward.Env(), nil })
		built, err := r.Rewards.Build(job.Deps{}, section)
		require.NoError(t, err)
		assert.Equal(t, want[name] != job.NoAnswerSearch, built.FindsAnswer, "a user's reward with the name %s", name)
	}
}

// A job with `search: rewind` is refused at its start if its environment is among these, and no reward can name a turn.
// The servers of mcp, openenv and nemogym can name a turn, so they must not be.
func TestWhichKindsNeverNameTheTurnOfAMistake(t *testing.T) {
	silent := func(kinds config.Kinds, names []string) []string {
		return slices.DeleteFunc(names, func(name string) bool {
			return !job.KindOf(kinds, config.Section{Kind: name}).NoMistakeTurn
		})
	}
	r := Builtin()
	assert.ElementsMatch(t, []string{"countdown", "notes", "reply"}, silent(&r.Envs, r.Envs.Kinds()))
}
