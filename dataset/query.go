package dataset

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"focus/rollout"
)

// Query selects rollouts. The zero Query selects all that are no value probes.
type Query struct {
	// Terms are the terms as they were typed, without the text.
	Terms []string
	// Phrases must all be on the page of the rollout, and with Lost its notes must have perhaps lost a fact. An index
	// knows neither, so [Query.Match] does not look at them. Only [ParseTrainingQuery] sets them.
	Phrases []string
	Lost    bool
	// RolledBack says that the query has the term is:rolled-back.
	RolledBack bool
	terms      []func(*Part, *Entry) bool
	// turns select the turns that the terms are about.
	turns []func(TurnInfo) bool
	// probe selects only value probes. byID selects them too, because an id names one rollout.
	probe, byID bool
	// rounds says that a number without an operator also matches the numbers that a page shows like it.
	rounds bool
}

// ParseQuery reads terms with spaces between them; a rollout must match all of them:
//
//	reward:0  reward:>0.5  reward:none   also tokens, turns, calls, folds, length and seconds
//	id:2885899f                          the beginning of the id of the rollout
//	mean:0                               the mean reward of the task
//	task:calc*  stop:answered            * stands for any text
//	source:math  draw:0                  the source in a mixture; how often the task was given out before
//	version:7                            weights of this name sampled a token; * stands for any text
//	call:refused  tool:search            a mistake whose name or reason has this text; a tool that was called
//	mistake:tool_refused:search          a mistake with exactly this name; see Mistake.String
//	valid:no  valid:yes                  whether all rows can be trained
//	is:fold  is:failed  is:truncated     folded, failed, truncated by a limit (also is:cut)
//	is:zero-variance                     all rollouts of its task have the same reward (also is:flat)
//	is:error                             failed, or the environment or a reward had an error
//	is:hack                              a reward hack was caught
//	is:probe                             only estimates a value
//
// A value with spaces needs quotes, as in task:"two words". Inside quotes, write a quote twice.
func ParseQuery(text string) (Query, error) {
	q, err := Query{}.parse(text, nil)
	switch {
	case len(q.Phrases) > 0:
		return Query{}, fmt.Errorf("%s: only focus view finds text; want a term such as reward:0", Quoted(q.Phrases[0]))
	case q.Lost:
		return Query{}, errors.New("is:lost: only focus view finds lost facts; is:fold selects all rollouts with a fold")
	}
	return q, err
}

// Use says what a training did with a group.
type Use struct {
	// Step is the step of the training, from 1, whose batch has the group or has replaced it. It is 0 for an
	// evaluation before the first step, and for a group that was rolled back before a batch had it.
	Step int
	// Dropped says why the trainer did not get the group. It is empty if it did.
	Dropped string
	// RolledBack says that the training went back to a checkpoint before this step.
	RolledBack bool
}

// ParseTrainingQuery reads a query of focus view. That is [ParseQuery] with the terms that need to know the use of each
// tree, or to read the rows, and with numbers as the pages show them:
//
//	reward:0.333                rounds to this; 0 and 1 are exact
//	reward:=0.333               exactly this
//	step:7  step:>100           by [Use].Step, without steps that were rolled back
//	is:dropped  is:rolled-back
//	is:lost                     see [Query].Lost
//	"one text" "another"        two of [Query].Phrases
//	"answer": 9                 one phrase with its quotes, because a part of it is outside them
func ParseTrainingQuery(text string, uses map[rollout.TreeID]Use) (Query, error) {
	return Query{rounds: true}.parse(text, uses)
}

// parse returns q with the terms and phrases of a text.
func (q Query) parse(text string, uses map[rollout.TreeID]Use) (Query, error) {
	var between []string
	for _, word := range words(text) {
		if !isTerm(word) {
			between = append(between, word)
			continue
		}
		q.Phrases = append(q.Phrases, phrasesOf(between)...)
		between = nil
		if err := q.add(word, uses); err != nil {
			return Query{}, err
		}
	}
	q.Phrases = append(q.Phrases, phrasesOf(between)...)
	return q, nil
}

// add adds a term as it was typed.
func (q *Query) add(word string, uses map[rollout.TreeID]Use) error {
	key, typed, _ := strings.Cut(word, ":")
	if typed == "" {
		return fmt.Errorf("%s needs a value right after the colon, without a space; put text that has a colon in quotes", word)
	}
	value := valueOfTerm(typed)
	match, err := q.term(key, value, uses)
	if err != nil {
		return err
	}
	q.Terms = append(q.Terms, word)
	q.terms = append(q.terms, match)
	switch {
	case key == "id":
		q.byID = true
	case key == "call":
		name := oneWord(unquoted(value))
		q.turns = append(q.turns, func(t TurnInfo) bool { return name != "" && strings.Contains(oneWord(mistakeOf(t).String()), name) })
	case key == "mistake":
		q.turns = append(q.turns, func(t TurnInfo) bool { return value != "" && oneWord(mistakeOf(t).String()) == oneWord(value) })
	case key == "is" && value == "fold":
		q.turns = append(q.turns, func(t TurnInfo) bool { return t.Fold != nil && t.Fold.Accepted })
	case key == "is" && value == "lost":
		q.Lost = true
	case key == "is" && value == "rolled-back":
		q.RolledBack = true
	case key == "is" && value == "probe":
		q.probe = true
	}
	return nil
}

// And returns a query that selects only those of q's rollouts for which match is true.
func (q Query) And(match func(*Part, *Entry) bool) Query {
	q.terms = append(slices.Clip(q.terms), match)
	return q
}

// Match reports whether the query selects a rollout.
func (q Query) Match(p *Part, e *Entry) bool {
	if e.Probe != q.probe && !q.byID {
		return false
	}
	for _, match := range q.terms {
		if !match(p, e) {
			return false
		}
	}
	return true
}

// AboutTurns reports whether the query has a term about single turns: call, mistake or is:fold.
func (q Query) AboutTurns() bool { return len(q.turns) > 0 }

// MatchTurn reports whether a turn is one that a term is about.
func (q Query) MatchTurn(t TurnInfo) bool {
	return slices.ContainsFunc(q.turns, func(match func(TurnInfo) bool) bool { return match(t) })
}

// numbers are the numbers of a rollout by their names in a query. They return false if there is no
// number.
var numbers = map[string]func(*Part, *Entry) (float64, bool){
	"reward": func(_ *Part, e *Entry) (float64, bool) { return e.Reward, e.Scored },
	"mean": func(p *Part, e *Entry) (float64, bool) {
		t := p.Trees[e.Tree]
		return t.Reward / float64(max(1, t.Scored)), t.Scored > 0
	},
	"draw":    func(p *Part, e *Entry) (float64, bool) { return float64(p.Trees[e.Tree].Draw), true },
	"tokens":  func(_ *Part, e *Entry) (float64, bool) { return float64(e.Tokens), true },
	"turns":   func(_ *Part, e *Entry) (float64, bool) { return float64(e.Turns), true },
	"calls":   func(_ *Part, e *Entry) (float64, bool) { return float64(e.ToolCalls), true },
	"folds":   func(_ *Part, e *Entry) (float64, bool) { return float64(e.Folds), true },
	"length":  func(_ *Part, e *Entry) (float64, bool) { return float64(e.Length), true },
	"seconds": func(_ *Part, e *Entry) (float64, bool) { return float64(e.Micros) / 1e6, true },
}

func (q *Query) term(key, value string, uses map[rollout.TreeID]Use) (func(*Part, *Entry) bool, error) {
	use := func(p *Part, e *Entry) Use { return uses[p.Trees[e.Tree].ID] }
	if number := numbers[key]; number != nil {
		return q.numeric(key, value, number)
	}
	switch key {
	case "step":
		return q.numeric(key, value, func(p *Part, e *Entry) (float64, bool) {
			u, known := uses[p.Trees[e.Tree].ID]
			return float64(u.Step), known && !u.RolledBack
		})
	case "version":
		fits := glob(oneWord(value))
		return func(_ *Part, e *Entry) bool { return slices.ContainsFunc(strings.Fields(e.Versions), fits) }, nil
	case "task":
		fits := glob(value)
		return func(p *Part, e *Entry) bool { return fits(string(p.Trees[e.Tree].Task)) }, nil
	case "source":
		fits := glob(value)
		return func(p *Part, e *Entry) bool { return fits(p.Trees[e.Tree].Source) }, nil
	case "id":
		return func(_ *Part, e *Entry) bool { return value != "" && strings.HasPrefix(string(e.ID), value) }, nil
	case "stop":
		fits := glob(value)
		return func(_ *Part, e *Entry) bool { return fits(string(e.Stop)) }, nil
	case "call":
		name := oneWord(unquoted(value))
		return func(_ *Part, e *Entry) bool { return name != "" && strings.Contains(e.Mistakes, name) }, nil
	case "mistake":
		return hasMistake(value), nil
	case "tool":
		return func(_ *Part, e *Entry) bool { return strings.Contains(" "+e.Tools, " "+value+" ") }, nil
	case "valid":
		if value == "yes" || value == "no" {
			return func(_ *Part, e *Entry) bool { return (e.Invalid == "") == (value == "yes") }, nil
		}
		return nil, fmt.Errorf("valid:%s: want valid:yes or valid:no", value)
	case "is":
		switch match := states[value]; {
		case match != nil:
			return match, nil
		case value == "dropped":
			return func(p *Part, e *Entry) bool { return use(p, e).Dropped != "" }, nil
		case value == "rolled-back":
			return func(p *Part, e *Entry) bool { return use(p, e).RolledBack }, nil
		}
		return nil, fmt.Errorf("is:%s: want is:fold, is:lost, is:failed, is:error, is:truncated, is:zero-variance, is:hack, is:probe, is:dropped or is:rolled-back", value)
	}
	return nil, fmt.Errorf("%s:%s: want reward, mean, tokens, turns, calls, folds, length, seconds, draw, step, version, source, task, id, stop, call, mistake, tool, valid or is before the colon; put text that has a colon in quotes", key, value)
}

var states = map[string]func(*Part, *Entry) bool{
	"fold":   func(_ *Part, e *Entry) bool { return e.Folds > 0 },
	"failed": func(_ *Part, e *Entry) bool { return e.Stop == rollout.StopFailed },
	"error":  func(_ *Part, e *Entry) bool { return e.Errors != "" },
	"cut":    func(_ *Part, e *Entry) bool { return e.Truncated },
	"flat":   func(p *Part, e *Entry) bool { return p.Trees[e.Tree].ZeroSpread },
	"hack":   func(_ *Part, e *Entry) bool { return e.Hacked },
	"probe":  func(_ *Part, e *Entry) bool { return e.Probe },
	// Only a fold can lose a fact. The rows say whether it has.
	"lost": func(_ *Part, e *Entry) bool { return e.Folds > 0 },
	// These are cut and flat in the words of the pages.
	"truncated":     func(_ *Part, e *Entry) bool { return e.Truncated },
	"zero-variance": func(p *Part, e *Entry) bool { return p.Trees[e.Tree].ZeroSpread },
}

// glob matches a whole text, in which * stands for any text.
func glob(pattern string) func(string) bool {
	if !strings.Contains(pattern, "*") {
		return func(s string) bool { return s == pattern }
	}
	re := regexp.MustCompile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$")
	return re.MatchString
}

func (q *Query) numeric(key, value string, number func(*Part, *Entry) (float64, bool)) (func(*Part, *Entry) bool, error) {
	if value == "none" && key == "reward" {
		return func(_ *Part, e *Entry) bool { return !e.Scored }, nil
	}
	digits := strings.TrimLeft(value, "<>=")
	want, err := strconv.ParseFloat(digits, 64)
	if err != nil || math.IsNaN(want) {
		return nil, fmt.Errorf("%s:%s: want a number, such as %s:0 or %s:>0.5", key, value, key, key)
	}
	var rounding float64
	if q.rounds {
		rounding = roundingOf(digits, want)
	}
	compare := map[string]func(x float64) bool{
		"":  func(x float64) bool { return x == want || math.Abs(x-want) <= rounding },
		"=": func(x float64) bool { return x == want },
		">": func(x float64) bool { return x > want }, ">=": func(x float64) bool { return x >= want },
		"<": func(x float64) bool { return x < want }, "<=": func(x float64) bool { return x <= want },
	}[value[:len(value)-len(digits)]]
	if compare == nil {
		return nil, fmt.Errorf("%s:%s: use <, <=, > or >= before the number", key, value)
	}
	return func(p *Part, e *Entry) bool { x, ok := number(p, e); return ok && compare(x) }, nil
}
