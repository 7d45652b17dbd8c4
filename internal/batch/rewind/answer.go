package rewind

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/client/chatapi"
	"focus/internal/client/service"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// finalTurn matches a turn that is the whole answer or its last sentence. One that stands earlier, or in
// quotes, can be the policy's own text.
var finalTurn = regexp.MustCompile(`(?i)(?:^|(?:^|\n|[.!] )[ #]*(?:mistake[ _])?turn ?[:=]\s*)(-?\d+|none|null)\.?$`)

// readAnswer returns what the reply of a judge says about a rollout.
func readAnswer(s rollout.State, reply chatapi.Reply) Finding {
	// The reasons come first, so a turn in a cut answer may be one that the judge was about to rule out.
	if reply.Cut {
		return Finding{Cause: Unreadable, Note: "the judge's answer was cut before its turn: raise judge.max_tokens"}
	}
	text := reply.Plain()
	value := valueIn(text)
	if value == "" {
		return Finding{Cause: Unreadable, Note: `the judge's answer does not end with "Mistake turn: N", but with ` + service.Excerpt([]byte(text[max(0, len(text)-120):]))}
	}
	turn := scoring.MistakeTurn(json.RawMessage(value))
	if turn == nil {
		return Finding{Cause: NoMistake, Note: "the judge names no turn: " + text}
	}
	f := checkTurn(s, *turn, "the judge")
	f.Note += ": " + text
	return f
}

// valueIn returns the turn in an answer as JSON, or nothing. The answer can also be a JSON object, or have one
// as its last line.
func valueIn(text string) string {
	for _, object := range []string{text, text[strings.LastIndexByte(text, '\n')+1:]} {
		for _, key := range []string{scoring.MistakeKey, "turn"} {
			if v := gjson.Get(object, key); v.Exists() && gjson.Valid(object) {
				return v.Raw
			}
		}
	}
	m := finalTurn.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return strings.Replace(strings.ToLower(m[1]), "none", "null", 1)
}
