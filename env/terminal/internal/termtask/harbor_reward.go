package termtask

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"focus/internal/text/lazyregexp"
	"focus/internal/turn/scoring"
)

// meanKey is the value of [Task].RewardKey that asks for the mean of all numbers in a reward.json.
const meanKey = "mean"

// errSeveralNumbers refuses a task whose reward.json has several numbers and no clear reward, even if only a rollout
// shows that. Another try would give the same numbers. It counts in either run of [guardedRun.verifyBothWays], because
// a task whose failures have no reward would give only successes.
var errSeveralNumbers = errors.New("reward.json has several numbers")

// setReward fills the verdict from a reward file. It gives a Reason where _parse_reward_text and _parse_reward_json in
// harbor/verifier/verifier.py of Harbor 0.32.0 raise an error. An error of setReward itself refuses the task.
func (v *Verdict) setReward(name string, text []byte, key string) (err error) {
	var ok bool
	var advice string
	if name == rewardText {
		v.Score, ok = parsePythonFloat(string(text))
	} else {
		// The turn of a mistake is no reward. If it stayed, {"score": 0, "mistake_turn": 7} would have two numbers.
		turn, rest := scoring.CutMistake(text)
		advice = `. It must be an object of numbers, such as {"reward": 1}`
		v.MistakeTurn = turn
		v.Parts, ok = parseRewardObject(rest)
	}
	if !ok {
		// One nan as a reward would spoil the advantages of its whole group.
		v.Reason = fmt.Sprintf("%s has %.40q, which gives no finite number%s", path.Base(name), text, advice)
		return nil
	}
	if v.Parts != nil {
		v.Score, err = chooseReward(v.Parts, key)
	}
	return err
}

var pythonFloat = lazyregexp.New(strings.ReplaceAll(`^[+-]?(D(\.(D)?)?|\.D)([eE][+-]?D)?$`, "D", `\d+(_\d+)*`))

// parsePythonFloat reads the finite numbers that Python's float() reads. So 1_0 is 10, and 0x1p0 is no number.
func parsePythonFloat(text string) (n float64, ok bool) {
	text = strings.Map(asciiDigit, strings.TrimSpace(text))
	n, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	if err != nil || !pythonFloat.MatchString(text) {
		return 0, false
	}
	return n, true
}

// asciiDigit turns a digit of any writing system into an ASCII digit. Unicode has the digits in runs from 0 to 9.
func asciiDigit(r rune) rune {
	if !unicode.IsDigit(r) {
		return r
	}
	zero := r
	for unicode.IsDigit(zero - 1) {
		zero--
	}
	return '0' + (r-zero)%10
}

// parseRewardObject reads a reward.json, which must be an object with at least one number and nothing else.
func parseRewardObject(text []byte) (numbers map[string]float64, ok bool) {
	var object map[string]any
	if !utf8.Valid(text) || json.Unmarshal(text, &object) != nil || len(object) == 0 {
		return nil, false
	}
	numbers = map[string]float64{}
	for name, value := range object {
		switch value := value.(type) {
		case float64:
			numbers[name] = value
		case bool:
			// In Python a bool is a number, so Harbor reads {"reward": true} as 1.
			numbers[name] = scoreOf(value)
		default:
			return nil, false
		}
	}
	return numbers, true
}

// chooseReward returns the reward among the numbers of a reward.json. key is the job's env.reward_key.
func chooseReward(numbers map[string]float64, key string) (float64, error) {
	if n, ok := numbers[key]; ok && key != "" {
		return n, nil
	}
	if n, ok := numbers["reward"]; ok {
		// The other numbers are only details: {"reward": 0, "tests": 12} is 0, and not 6.
		return n, nil
	}
	names := slices.Sorted(maps.Keys(numbers))
	if len(names) > 1 && key != meanKey {
		// Harbor never averages across names. The mean of {"accuracy": 0, "tests": 12, "seconds": 3} would be 5.
		return 0, unusable("%w (%.200s), and none is named %s: set env.reward_key to the one that is the reward, or to %s",
			errSeveralNumbers, strings.Join(names, ", "), strings.TrimSuffix("reward or "+key, " or "), meanKey)
	}
	// The names are sorted, because the last bits of a sum depend on its order.
	var sum float64
	for _, name := range names {
		sum += numbers[name]
	}
	if math.IsInf(sum, 0) {
		return 0, unusable("%w, which are too large for a mean", errSeveralNumbers)
	}
	return sum / float64(len(names)), nil
}
