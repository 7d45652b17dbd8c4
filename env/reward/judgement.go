package reward

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"focus/internal/client/chatapi"
	"focus/internal/client/service"
	"focus/internal/text/lazyregexp"
)

// finalScore matches a score that is the judge's whole answer or its last sentence. A score that stands earlier, or in
// quotes, can be the policy's own text.
var finalScore = lazyregexp.New(`(?i)(?:^|(?:^|\n|[.!] )[ #]*(?:final |overall )?score ?[:=]\s*)(-?\d*\.?\d+)(?: ?(?:/|out of) ?(\d*\.?\d+))?\.?$`)

// finalTurn matches a line of the judge's answer that names the turn of a mistake, right above the last line.
var finalTurn = lazyregexp.New(`(?i)(?:^|\n)mistake[ _]turn ?[:=] ?(-?\d+)\.?\s*\n[^\n]*$`)

// blamedTurn returns the turn that a judge names beside its score, if the rubric asks for one.
func blamedTurn(reply chatapi.Reply) json.RawMessage {
	var object struct {
		Turn json.RawMessage `json:"mistake_turn"`
	}
	text := reply.Plain()
	if json.Unmarshal([]byte(text), &object) == nil {
		return object.Turn
	}
	// The pattern also matches numbers that JSON does not allow, such as 03.
	if m := finalTurn.FindStringSubmatch(text); m != nil && json.Valid([]byte(m[1])) {
		return json.RawMessage(m[1])
	}
	return nil
}

// readJudgement returns the score in a judge's reply.
func readJudgement(reply chatapi.Reply, low, high float64) (float64, error) {
	// A cut answer can end with a wrong score: "Score: 1" can be the beginning of "Score: 10".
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
	score, _ := strconv.ParseFloat(m[1], 64) // too many digits give infinity, which is outside the scale
	// "Score: 4/5" on the scale from 0 to 10 is in range, but it would give the reward 0.4 instead of 0.8.
	top, err := strconv.ParseFloat(m[2], 64)
	otherScale := err == nil && top != high
	if score < low || score > high || otherScale {
		return 0, fmt.Errorf("the judge's %s is not on the scale from %g to %g: set scale to that of the rubric", service.Excerpt([]byte(strings.TrimLeft(m[0], ".! "))), low, high)
	}
	return score, nil
}
