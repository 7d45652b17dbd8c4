package termtask

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/sandbox/sandboxtest"
)

func TestTheRewardAmongSeveralNumbers(t *testing.T) {
	const several = `{"tests": 12, "accuracy": 0.5, "seconds": 2.5}`
	for _, c := range []struct {
		name, content, key string
		want               float64
		wantErr            string
	}{
		{name: "no key", content: several, wantErr: "(accuracy, seconds, tests), and none is named reward: set env.reward_key"},
		{name: "two numbers and no key", content: `{"": 1, "b": 1}`, wantErr: "several numbers"},
		{name: "a name", content: several, key: "accuracy", want: 0.5},
		{name: "a name that is missing", content: several, key: "score", wantErr: "none is named reward or score"},
		{name: "the mean", content: several, key: "mean", want: 5},
		{name: "a mean that is too large", content: `{"a": 1e308, "b": 1e308}`, key: "mean", wantErr: "too large"},
		{name: "a number named mean", content: `{"mean": 1, "b": 0}`, key: "mean", want: 1},
		{name: "a name comes before reward", content: `{"reward": 0, "a": 1}`, key: "a", want: 1},
		{name: "reward comes before the mean", content: `{"reward": 1, "a": 0}`, key: "mean", want: 1},
		{name: "one number", content: `{"a": 0.25}`, key: "b", want: 0.25},
		{name: "a turn is no number", content: `{"a": 0.25, "mistake_turn": 7}`, want: 0.25},
	} {
		t.Run(c.name, func(t *testing.T) {
			var v Verdict
			err := v.setReward(rewardJSON, []byte(c.content), c.key)
			if c.wantErr != "" {
				assert.ErrorContains(t, err, c.wantErr)
				assert.Equal(t, blame.Refused, blame.Of(err))
				return
			}
			require.NoError(t, err)
			assert.Equal(t, c.want, v.Score)
			assert.Empty(t, v.Reason)
		})
	}
}

func TestAVerifierThatGivesNoRewardIsRefused(t *testing.T) {
	r := newRunner(t)
	for _, c := range []struct{ name, script, want string }{
		{"nan", "echo nan >" + rewardText, `reward.txt has "nan\n"`},
		{"an empty file", "touch " + rewardJSON + "; echo 1 >" + rewardText, `reward.json has ""`},
		{"no file", "true", "neither reward.json nor reward.txt"},
		{"several numbers", `echo '{"a": 1, "b": 1}' >` + rewardJSON, "env.reward_key"},
	} {
		for _, solution := range []string{"", "true"} {
			t.Run(fmt.Sprintf("%s, with the reference %q", c.name, solution), func(t *testing.T) {
				_, err := r.Start(t.Context(), read(t, harborRow(t, files{"tests/test.sh": c.script, "solution/solve.sh": solution})))
				assert.ErrorContains(t, err, c.want)
				assert.Equal(t, blame.Refused, blame.Of(err))
			})
		}
	}
}

func TestWhatOnlyARolloutShows(t *testing.T) {
	failsWith := func(content string) *Task {
		script := "if [ -e a ]; then echo '{\"reward\": 1}'; else echo '" + content + "'; fi >" + rewardJSON
		return read(t, harborRow(t, files{"tests/test.sh": script}))
	}
	t.Run("nan is a 0 with a warning", func(t *testing.T) {
		r := newRunner(t)
		task := failsWith(`{"reward": NaN}`)
		assert.Equal(t, 1.0, verdictAfter(t, r, task, "touch a").Score)
		assert.Empty(t, r.Warnings.Texts())
		v := verdictAfter(t, r, task, "true")
		assert.Zero(t, v.Score)
		assert.Contains(t, v.Reason, "NaN")
		assert.Contains(t, fmt.Sprint(r.Warnings.Texts()), "the verifier gave no reward")
	})
	t.Run("several numbers are no score", func(t *testing.T) {
		r := newRunner(t)
		task := failsWith(`{"a": 0, "b": 1}`)
		box, err := r.Start(t.Context(), task)
		require.NoError(t, err)
		defer box.Close()
		_, err = r.Verify(t.Context(), task, box)
		assert.True(t, blame.IsBadTask(err), err)
		assert.Contains(t, fmt.Sprint(r.Warnings.Texts()), "(a, b), and none is named reward: set env.reward_key")
	})
}

func TestAModelCannotWriteItsReward(t *testing.T) {
	const (
		// It moves the file into place. An empty one, read during a write, would give 0 with another note.
		writer = "(while :; do echo '{\"reward\": 1}' >/tmp/r; mv /tmp/r " + rewardJSON + "; sleep 0.01; done) >/dev/null 2>&1 &"
		// This verifier waits, so that the writer has its turn.
		waits = "until [ -e " + rewardJSON + " ]; do sleep 0.01; done; echo 0 >" + rewardText
		// This one leaves a process that keeps writing its verdict.
		repeats = "report() { echo 1 >/tmp/r; mv /tmp/r " + rewardText + "; }; report; while :; do report; sleep 0.01; done &"
	)
	r := newRunner(t)
	for _, c := range []struct {
		name, verifier, command string
		want                    float64
		note                    string
	}{
		{name: "a file", command: `echo '{"reward": 1}' >` + rewardJSON, note: "reward.json was there before the tests"},
		{name: "a file and a right solution", command: "echo 1 >a; echo 0 >" + rewardText, want: 1, note: "reward.txt was there before the tests"},
		{name: "a link from the output", verifier: `echo '{"reward": 1}'; echo 0 >` + rewardText, command: "ln -s reward.json " + testStdout},
		{name: "a process", verifier: waits, command: writer, note: "a process went on writing"},
		{name: "a process that writes several numbers", verifier: waits, command: strings.Replace(writer, `"reward"`, `"a": 0, "b"`, 1), note: "a process went on writing"},
		{name: "a server of the model and a writer of the tests", verifier: repeats, command: "sleep 999 &", want: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := read(t, harborRow(t))
			if c.verifier != "" {
				task = read(t, harborRow(t, files{"tests/test.sh": c.verifier}))
			}
			box, err := r.start(t.Context(), task, &traffic{})
			require.NoError(t, err)
			defer box.Close()
			_, err = box.Shell(t.Context(), c.command, setUpTimeout, 0)
			require.NoError(t, err)
			got, err := task.test(t.Context(), box)
			require.NoError(t, err)
			assert.Equal(t, c.want, got.verdict().Score, got.String())
			if c.note == "" {
				assert.Empty(t, got.Notes)
				return
			}
			assert.Contains(t, fmt.Sprint(got.Notes), c.note)
		})
	}
}

func TestALongOutputKeepsItsEndAndItsReward(t *testing.T) {
	script := fmt.Sprintf("head -c %d /dev/zero; echo end; echo 0.5 >%s", readBytes, rewardText)
	task := read(t, harborRow(t, files{"tests/test.sh": script, "solution/solve.sh": ""}))
	v := verdictAfter(t, newRunner(t), task, "true")
	assert.Equal(t, 0.5, v.Score)
	assert.Equal(t, "…end", v.Output)
}

func TestTheUsersOfATaskOfHarbor(t *testing.T) {
	r := newRunner(t)
	if r.Host.OneUser() {
		t.Skip("sandboxes here have only root")
	}
	image := fmt.Sprintf("\nenvironment.docker_image = %q", sandboxtest.Image(t))
	for _, c := range []struct {
		name, toml, compose string
		// want has the ids of the first command, the healthcheck, the model, a hook and the verifier.
		want string
	}{
		{name: "only the model has a user", toml: "agent.user = 'user'", want: "0 0 1000 0 0"},
		{name: "only the verifier has a user", toml: "verifier.user = 'user'", want: "0 0 0 0 1000"},
		{name: "the container has a user", toml: "agent.user = 0", compose: ", user: user", want: "1000 1000 0 1000 1000"},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := read(t, harborRow(t, files{
				"task.toml":                       c.toml + image + "\nenvironment.healthcheck.command = 'id -u >/tmp/2'\nverifier.collect = [{command = 'id -u >/tmp/4; false'}]",
				"environment/docker-compose.yaml": "services: {main: {command: [sh, -c, 'id -u >/tmp/1']" + c.compose + "}}",
				"solution/solve.sh":               "",
				"tests/test.sh":                   "echo $(cat /tmp/[1-4]) $(id -u); echo 0 >" + rewardText,
			}))
			assert.Equal(t, c.want, verdictAfter(t, r, task, "id -u >/tmp/3").Output)
		})
	}
}
