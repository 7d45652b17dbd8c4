package kinds

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"focus/cmd/internal/job"
	"focus/cmd/internal/program"
	"focus/env/python"
	"focus/env/reward"
	"focus/env/reward/codetests"
	"focus/env/reward/mathverify"
	"focus/internal/batch/engine"
	"focus/internal/batch/tally"
	"focus/internal/config"
	"focus/internal/turn/scoring"
)

// RegisterReward implements [focus/cmd.RegisterReward].
func RegisterReward[C any](r *job.Registry, kind, doc string, build func(C) (reward.Reward, error)) {
	registerReward(r, usersReward(r, kind, doc), withoutDeps(build))
}

// usersReward describes the reward of a user's program. One that takes the name of a built-in reward gets the same
// texts as that one: a wrapper of `tests` under this name still reads the code that an agent program prints.
func usersReward(r *job.Registry, name, doc string) job.Kind {
	replaced := job.KindOf(&r.Rewards, config.Section{Kind: name})
	return job.Kind{Name: name, Doc: doc, Answer: replaced.Answer}
}

func registerReward[C any](r *job.Registry, kind job.Kind, build func(job.Deps, C) (reward.Reward, error)) {
	job.RegisterDefaults(&r.Rewards, kind, rewardConfig[C]{Weight: 1}, func(d job.Deps, c rewardConfig[C]) (job.Reward, error) {
		built, err := build(d, c.Own)
		if err != nil {
			return job.Reward{}, err
		}
		if err := checkText(kind, c.Text, built); err != nil {
			if built.Close != nil {
				err = errors.Join(err, built.Close())
			}
			return job.Reward{}, err
		}
		// A text that the job has chosen is not replaced by the output of a program.
		if d.Program != nil && c.Text == "" {
			built = readingOutput(kind, built, d)
		}
		if built.Called != "" && c.Text != "" {
			built.Called += ", but the key text chooses " + c.Text
		}
		built.Name = cmp.Or(c.As, built.Name)
		built.NoText = built.NoText && (c.Text == "" || c.Text == engine.TextAnswer)
		built.NoTokens = built.NoTokens && c.Text != engine.TextPromptAndReply
		return job.Reward{
			Reward: built, Weight: c.Weight, OnError: c.OnError, Text: c.Text, FindsAnswer: kind.Answer != job.NoAnswerSearch,
			NeedsSingle: c.Text == engine.TextReply && kind.Answer.Guesses(),
		}, nil
	})
}

// checkText refuses a key `text` that has no meaning for a reward.
func checkText(kind job.Kind, text string, r reward.Reward) error {
	switch {
	case text != "" && r.Input == nil:
		return fmt.Errorf("text: the reward %s does not score one text of the rollout, so there is none to choose; remove the key", r.Name)
	case text == engine.TextPromptAndReply && kind.Answer.Guesses():
		// With `number`, an empty reply to "Repeat 42" would get 1.
		return fmt.Errorf("text: with %s, the reward %s would find answers in the prompt; use %s or %s", text, kind.Name, engine.TextAnswer, engine.TextReply)
	}
	return nil
}

// readingOutput lets the built-in rewards that read the last reply read the output of a program too.
func readingOutput(kind job.Kind, r reward.Reward, d job.Deps) reward.Reward {
	if kind.Answer == job.NoAnswerSearch {
		return r
	}
	reader := &program.AnswerReader{Reward: r, Printed: d.Program.Process, Whole: kind.Answer == job.AnswerIsCode, Warnings: d.Warnings}
	r.Score = reader.Score
	r.Input = program.ReplyOrOutput
	r.ReadsReply = true
	return r
}

// rewardConfig has the keys of one kind of reward and those of every reward.
type rewardConfig[C any] struct {
	Own C `yaml:",inline"`
	// As is the name of this reward in the files of the run and in the summary. Default: the name of the function, or
	// the kind.
	As string `yaml:"as"`
	// Weight is multiplied with the value before the rewards of a job are added up. With 0, the reward is only
	// recorded. Default 1.
	Weight float64 `yaml:"weight"`
	// OnError says what a rollout gets if your reward raises an error, reaches its time limit or returns no score. With
	// `zero` the value is 0, and with `skip` the rollout has no reward. A resume may change it. Default: the job stops.
	OnError string `yaml:"on_error"`
	// Text chooses what the reward scores: `answer`, `reply` or `prompt_and_reply`; see `focus help
	// reference/rewards`. Default: what the function's own trainer passes, or else the answer.
	Text string `yaml:"text"`
}

// HasWeight reports whether the reward adds to the sum.
func (c rewardConfig[C]) HasWeight() bool { return c.Weight != 0 }

// Validate reports every problem of the keys.
func (c rewardConfig[C]) Validate() error {
	var errs []error
	if own, ok := any(c.Own).(interface{ Validate() error }); ok {
		errs = append(errs, own.Validate())
	}
	errs = append(errs, scoring.CheckOnError(c.OnError))
	if !slices.Contains([]string{"", engine.TextAnswer, engine.TextReply, engine.TextPromptAndReply}, c.Text) {
		errs = append(errs, fmt.Errorf("text: %q is not %s, %s or %s", c.Text, engine.TextAnswer, engine.TextReply, engine.TextPromptAndReply))
	}
	if math.Abs(c.Weight) > 1e6 {
		errs = append(errs, fmt.Errorf("weight: %g is not from -1e6 to 1e6", c.Weight))
	}
	return errors.Join(errs...)
}

// withoutText sets NoText of a built-in reward. Its constructor does not, because a user's program may wrap its
// Score in a function that reads the text.
func withoutText(r reward.Reward, err error) (reward.Reward, error) {
	r.NoText = true
	return r, err
}

func builtWithoutText[C any](build func(C) (reward.Reward, error)) func(job.Deps, C) (reward.Reward, error) {
	return func(_ job.Deps, c C) (reward.Reward, error) { return withoutText(build(c)) }
}

// registerRewards adds the rewards that come with focus.
func registerRewards(r *job.Registry) {
	registerAnswerRewards(r)
	nothing := &job.Needs{}
	moreConnections := tally.Change("raise", "reward.connections", " and `run.concurrency` if its server has room")

	registerReward(r, job.Kind{
		Name: "python", Doc: "a Python function of yours, or the reward function of a trainer",
		Needs: nothing, Faster: fasterPython("reward"), PathIsFile: true,
	}, func(d job.Deps, c python.RewardConfig) (reward.Reward, error) {
		c.OfProgram = d.Program != nil
		c.OfPythonEnv = d.EnvInPython
		return d.Python.Reward(d.Context, c)
	})

	registerReward(r, job.Kind{
		Name: "http", Doc: "a service of yours that scores rollouts",
		Needs: nothing, Faster: moreConnections,
	}, func(d job.Deps, c reward.HTTPConfig) (reward.Reward, error) {
		c.Outage, c.NotOutage = job.OutagePatterns(d, c.Outage, c.NotOutage)
		return reward.HTTP(d.Context, c)
	})

	registerReward(r, job.Kind{
		Name: "command", Doc: "a program of yours that scores rollouts, in any language",
		Needs: nothing, Faster: tally.Change("raise", "reward.workers", ""),
	}, func(d job.Deps, c reward.CommandConfig) (reward.Reward, error) {
		c.Outage, c.NotOutage = job.OutagePatterns(d, c.Outage, c.NotOutage)
		return reward.Command(c)
	})

	registerReward(r, job.Kind{
		Name: "judge", Doc: "a model behind a chat API that scores rollouts by your rubric",
		Needs: nothing, Faster: moreConnections,
	}, func(d job.Deps, c reward.JudgeConfig) (reward.Reward, error) {
		return withoutText(reward.Judge(d.Context, c))
	})

	registerReward(r, job.Kind{
		Name: "env", Doc: "the rewards that the environment gives, to combine them with others",
		Needs: nothing, IsOutcome: true,
	}, func(job.Deps, none) (reward.Reward, error) { return withoutText(reward.Env(), nil) })
}

// registerAnswerRewards adds the rewards that look for the answer in the last reply.
func registerAnswerRewards(r *job.Registry) {
	nothing := &job.Needs{}
	registerReward(r, job.Kind{
		Name: "exact", Doc: "1 if the reply is the correct answer",
		Needs: nothing, Answer: job.AnswerAnywhere,
	}, builtWithoutText(reward.Exact))

	registerReward(r, job.Kind{
		Name: "number", Doc: "1 if the reply gives the correct number",
		Needs: nothing, Answer: job.AnswerAnywhere,
	}, builtWithoutText(reward.Number))

	registerReward(r, job.Kind{
		Name: "choice", Doc: "1 if the reply chooses the correct option, such as B",
		Needs: nothing, Answer: job.AnswerAnywhere,
	}, builtWithoutText(reward.Choice))

	registerReward(r, job.Kind{
		Name: "regex", Doc: "1 if a pattern matches the reply",
		Needs: nothing, Answer: job.AnswerByPattern,
	}, builtWithoutText(reward.Regex))

	registerReward(r, job.Kind{
		Name: "math", Doc: "1 if the reply is mathematically equal to the correct answer; needs the Python package math-verify",
		Needs: nothing, Answer: job.AnswerAnywhere, Faster: fasterPython("reward"),
	}, func(d job.Deps, _ none) (reward.Reward, error) {
		return withoutText(mathverify.New(d.Context, d.Python))
	})

	registerReward(r, job.Kind{
		Name: "tests", Doc: "1 if the Python code of the reply passes the tests of the row, in a sandbox",
		Needs: &job.Needs{Code: true}, Answer: job.AnswerIsCode,
		Faster: tally.Change("raise", "python.workers", " if there are idle cores"),
	}, func(d job.Deps, c codetests.Config) (reward.Reward, error) {
		return withoutText(codetests.New(d.Context, c, d.Interpreter, sandboxConfig(d)))
	})
}
