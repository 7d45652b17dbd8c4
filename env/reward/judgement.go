package reward

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"focus/internal/chatapi"
	"focus/internal/service"
)

// finalScore matches a score that is the whole answer or its last sentence. One that stands
// earlier, or in quotes, can be the policy's own text.
var finalScore = regexp.MustCompile(`(?i)(?:^|(?:^|\n|[.!] )[ #]*(?:final |overall )?score ?[:=]\s*)(-?\d*\.?\d+)(?: ?(?:/|out of) ?(\d*\.?\d+))?\.?$`)

// finalTurn matches a line with the turn of a mistake, right above the last one.
var finalTurn = regexp.MustCompile(`(?i)(?:^|\n)mistake[ _]turn ?[:=] ?(-?\d+)\.?\s*\n[^\n]*$`)

// blamedTurn returns the turn that a judge names beside its score, if the rubric asks for one.
func blamedTurn(reply chatapi.Reply) json.RawMessage {
	var object struct {
		Turn json.RawMessage `json:"mistake_turn"`
	}
	if m := finalTurn.FindStringSubmatch(reply.Plain()); json.Unmarshal([]byte(reply.Plain()), &object) != nil && m != nil && json.Valid([]byte(m[1])) {
		return json.RawMessage(m[1])
	}
	return object.Turn
}

// readJudgement returns the score in a judge's reply.
func readJudgement(reply chatapi.Reply, low, high float64) (float64, error) {
	if reply.Cut {
		return 0, errors.New("the judge's answer was cut before its score: raise max_tokens of the reward")
	}
	text := reply.Plain()
	var object struct{ Score json.Number }
	if json.Unmarshal([]byte(text), &object) == nil && object.Score != "" {
		text = object.Score.String()
	}
	m := finalScore.FindStringSubmatch(text)
	if m == nil {
		return 0, fmt.Errorf(`the judge's answer does not end with "Score: N", but with %s`, service.Excerpt([]byte(text[max(0, len(text)-120):])))
	}
	score, _ := strconv.ParseFloat(m[1], 64) // too many digits give infinity
	if top, err := strconv.ParseFloat(m[2], 64); score < low || score > high || err == nil && top != high {
		return 0, fmt.Errorf("the judge's %s is not on the scale from %g to %g: set scale to that of the rubric", service.Excerpt([]byte(strings.TrimLeft(m[0], ".! "))), low, high)
	}
	return score, nil
}
