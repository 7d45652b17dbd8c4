package replies_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func logOfRun(t *testing.T, run string, others ...string) *replies.Log {
	for i := range others {
		others[i] = filepath.Join(others[i], "replies")
	}
	return live(t, filepath.Join(run, "replies"), nil, others...).Log
}

// ask returns the first id of the reply to a prompt with a picture. The policy would answer with fresh.
func ask(t *testing.T, log *replies.Log, p rollout.Picture, fresh rollout.TokenID) (rollout.TokenID, error) {
	prompt := rollout.NewTokens(1).AppendPicture(p, []rollout.TokenID{7}, []rollout.TokenID{7, 7}).Append(2)
	c, _, err := log.Generate(t.Context(), "task", prompt, rollout.DefaultSampling(), nil, func([]rollout.TokenID, rollout.SamplingParams) (rollout.Completion, *replies.Full, error) {
		_, err := log.Pictures().Read(p.SHA256)
		return rollout.Completion{Tokens: []rollout.TokenID{fresh}}, nil, err
	})
	if err != nil {
		return 0, err
	}
	return c.Tokens[0], nil
}

func TestTwoPicturesOfOneSizeAreTwoRequests(t *testing.T) {
	log := logOfRun(t, t.TempDir())
	for i, want := range []rollout.TokenID{10, 11, 10, 11} {
		got, err := ask(t, log, picturetest.New(t, 8, 8, i%2), rollout.TokenID(10+i))
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestThePicturesOfAPromptLeaveTheMemory(t *testing.T) {
	run, p := t.TempDir(), picturetest.New(t, 8, 8, 1)
	_, err := ask(t, logOfRun(t, run), p, 1)
	require.NoError(t, err)
	require.NoError(t, os.Remove(filepath.Join(run, picture.Folder, p.SHA256)))
	_, err = p.Bytes()
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestAPictureThatCannotBeStoredStopsTheJob(t *testing.T) {
	run := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(run, picture.Folder), nil, 0o644))
	_, err := ask(t, logOfRun(t, run), picturetest.New(t, 8, 8, 1), 1)
	require.Equal(t, blame.Job, blame.Of(err))
}

// observed returns the file that a reset shows. The environment would show the picture of the seed.
func observed(t *testing.T, log *replies.Log, seed int) []byte {
	steps := log.Answers(t.Context(), "task", "0").RecordSteps("0")
	step, err := steps.Answer(t.Context(), "reset", nil, func() (replies.Step, error) {
		shown := rollout.User(`not "sha256":"` + picturetest.New(t, 8, 8, 99).SHA256 + `"`).WithPicture(picturetest.New(t, 8, 8, seed))
		return replies.Step{Transition: &rollout.Transition{Observations: []rollout.Message{shown}}}, nil
	})
	require.NoError(t, err)
	steps.Finish()
	data, err := step.Transition.Observations[0].Pictures[0].Bytes()
	require.NoError(t, err)
	return data
}

func TestLoggedStepsComeBackWithTheirPictures(t *testing.T) {
	old, first := t.TempDir(), picturetest.PNG(t, 8, 8, 1)
	hash := picturetest.New(t, 8, 8, 1).SHA256
	log := logOfRun(t, old)
	require.Equal(t, first, observed(t, log, 1))
	require.Equal(t, []string{hash}, log.Export("task").Pictures())
	require.NoError(t, log.Close())
	require.Equal(t, first, observed(t, logOfRun(t, old), 2), "resumed")

	reusing := logOfRun(t, t.TempDir(), old)
	reusing.SameEnv = true
	require.Equal(t, first, observed(t, reusing, 2), "reused")

	require.NoError(t, os.Remove(filepath.Join(old, picture.Folder, hash)))
	require.Equal(t, first, observed(t, reusing, 2), "the new run has its own copy")
	require.Equal(t, picturetest.PNG(t, 8, 8, 2), observed(t, logOfRun(t, old), 2), "the environment is asked for what is lost")
}
