package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// simulation is a rollout that has only numbers.
type simulation struct {
	situation
	managers []candidate
}

func (s *simulation) add(p foldCost, inReply bool, notes int) {
	s.managers = append(s.managers, candidate{cost: p, inReply: inReply, whenTight: true, whenFull: true, notes: notes})
}

func (s *simulation) start(c Config, window, prompt int) {
	c.MaxTokens, c.MaxReplyTokens = 100, 100
	s.budget = c.budgetAfter(0)
	s.window = allowance{limit: window, used: prompt}
	s.askFrom(0)
}

func (s *simulation) askFrom(position int) {
	s.candidates = slices.Clone(s.managers[position:])
	s.folded, s.refused = position > 0, false
}

func (s *simulation) position(d decision) int {
	return len(s.managers) - len(s.candidates) + d.candidate
}

func (s *simulation) segment(tokens int) {
	for _, a := range []*allowance{&s.tokens, &s.replyTokens, &s.window, &s.response} {
		a.used += tokens
	}
	s.open, s.exact = true, true
	s.begun = true
	s.askFrom(0)
}

func (s *simulation) reply(tokens, observation int) {
	s.segment(tokens)
	s.open, s.exact = false, false
	s.replyTokens.used = 0
	s.steps.used++
	s.window.used += observation
	s.response.used += observation
}

func (s *simulation) fold(d decision, notes, prompt int) {
	m := &s.managers[s.position(d)]
	if s.costsStep(m.cost, notes) {
		s.steps.used++
	}
	m.tokensAfterRewrite = prompt
	s.tokens.used += notes
	s.window.used, s.response.used = prompt, 0
	s.askFrom(s.position(d) + 1)
}

// play applies the event of a line. A word without a number has the value 1.
func (s *simulation) play(t *testing.T, words []string) {
	n := map[string]int{}
	for _, word := range words[1:] {
		name, number, hasNumber := strings.Cut(word, "=")
		n[name] = 1
		if hasNumber {
			value, err := strconv.Atoi(number)
			require.NoError(t, err)
			n[name] = value
		}
	}
	switch words[0] {
	case "manager":
		s.add(foldCost(n["free"])*noStep+foldCost(n["pays-if-asked"])*stepIfAsked, n["in-reply"] > 0, n["notes"])
	case "start":
		s.start(Config{MaxSteps: n["steps"], FinalAnswer: new(n["final"] > 0), MaxRolloutTokens: n["rollout"], MaxResponseTokens: n["response"]}, n["window"], n["prompt"])
		s.answerIgnored = n["ignored"] > 0
	case "segment":
		s.segment(n["tokens"])
	case "reply":
		s.reply(n["tokens"], n["observation"])
	case "refuse": // the policy finds the prompt too long
		s.refused = true
	case "pass": // the trigger does not fire, or the manager declines
		s.pass(next(&s.situation))
	case "fold":
		s.fold(next(&s.situation), n["tokens"], n["prompt"])
	default:
		t.Fatalf("unknown event %q", words[0])
	}
}

func (s *simulation) describe(d decision) string {
	switch {
	case d.action == end:
		return "end as " + string(d.stop)
	case d.action == fold && s.tokens.limit > 0:
		return fmt.Sprintf("offer %s to %d, notes up to %d", d.reason, s.position(d), s.tokens.left()-s.reserve())
	case d.action == fold:
		return fmt.Sprintf("offer %s to %d", d.reason, s.position(d))
	}
	names := map[action]string{sample: "sample", continueReply: "continue", askForAnswer: "ask for the answer"}
	return fmt.Sprintf("%s up to %d", names[d.action], s.room())
}

func TestScriptsOfDecisions(t *testing.T) {
	files, _ := filepath.Glob("testdata/next/*.txt")
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var s simulation
		for i, line := range strings.Split(string(text), "\n") {
			if line == "" || line[0] == '#' {
				s = simulation{}
				continue
			}
			event, want, decides := strings.Cut(line, "-> ")
			s.play(t, strings.Fields(event))
			if decides {
				require.Equal(t, want, s.describe(next(&s.situation)), "%s:%d", file, i+1)
			}
		}
	}
}

func TestEveryRolloutEndsWithinItsLimits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			simulate(t)
		}
	})
}

func simulate(t *rapid.T) {
	draw := func(name string, from, to int) int { return rapid.IntRange(from, to).Draw(t, name) }
	maybe := func(name string, to int) int { return draw("has "+name, 0, 1) * draw(name, 1, to) }
	var s simulation
	for range draw("managers", 0, 3) {
		s.add(foldCost(draw("price", 0, 2)), draw("in reply", 0, 1) > 0, maybe("notes", 200))
	}
	c := Config{MaxSteps: draw("steps", 1, 6), FinalAnswer: new(draw("final", 0, 1) > 0), MaxRolloutTokens: maybe("rollout", 400), MaxResponseTokens: maybe("response", 400)}
	window := draw("window", 50, 900)
	s.start(c, window*draw("known", 0, 1), 10)
	s.answerIgnored = draw("ignored", 0, 1) > 0
	answering := false
	// A reply has at most 100 segments, and before each a manager is asked a few times.
	for range (c.MaxSteps + 1) * 100 * 30 {
		d := next(&s.situation)
		switch {
		case d.action == end:
			require.True(t, !s.folded || s.refused, "only the window may keep a reply from following a fold")
			return
		case d.action == fold && draw("folds", 0, 1) == 0:
			s.pass(d)
		case d.action == fold:
			notes := s.candidates[d.candidate].notes
			room := s.tokens.left() - s.reserve()
			require.True(t, notes == 0 || room > 0, "a summary has no token")
			hadStep := s.steps.left() > 0
			s.fold(d, min(notes, room), draw("prompt", 1, window))
			require.False(t, s.answerIgnored && hadStep && s.steps.left() < 1, "a fold has taken the last step that can score")
		case s.window.used >= window:
			require.False(t, s.refused, "a refused prompt is sent again")
			s.refused = true
		default:
			answering = answering || d.action == askForAnswer
			require.Equal(t, answering, s.steps.used >= c.MaxSteps, "only the final answer comes after the last step")
			require.True(t, *c.FinalAnswer || !answering)
			room := s.room()
			require.Positive(t, room)
			for _, a := range []allowance{s.tokens, s.replyTokens, s.response} {
				require.True(t, a.limit == 0 || a.used+room <= a.limit, "%+v", a)
			}
			switch n := draw("tokens", 1, room); {
			case n < room && draw("goes on", 0, 1) > 0:
				s.segment(n)
			case answering:
				return
			default:
				s.reply(n, draw("observation", 0, 200))
			}
		}
	}
	t.Fatal("the rollout does not end")
}
