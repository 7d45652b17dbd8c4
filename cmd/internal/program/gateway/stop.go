package gateway

import (
	"strings"
	"unicode"
)

// afterStop returns the part of a text that the program has appended to a reply, and that the reply's token ids do not
// hold yet. These ids end with the stop string, which the program did not get and often appends: smolagents 1.26.0 does
// so with "</code>". The result is false if the program has put another text in the place of the stop string.
func (m *Model) afterStop(t *turn, addedText string) (string, bool) {
	sampled, _ := m.abilities.Decode(t.Turn.Sampled())
	at := strings.LastIndex(sampled, t.Stop)
	// A turn that release 0.3.0 has recorded ends before its stop string.
	if t.Stop == "" || at < 0 || t.Rest != "" {
		return addedText, true
	}
	beyond := sampled[at+len(t.Stop):]
	if stop := strings.TrimSpace(t.Stop); stop != "" && !t.req.KeepStop {
		// Blanks before the string do not matter: a program may strip "Action: x\n\n", and append "\nObservation: 4".
		rest, found := strings.CutPrefix(strings.TrimLeftFunc(addedText, unicode.IsSpace), stop)
		if !found {
			return "", false
		}
		addedText = rest
		beyond = t.Stop[strings.Index(t.Stop, stop)+len(stop):] + beyond
	}
	// The last id can reach beyond the string, as "><" does in "</search><". If the program goes on with
	// "<result>", only "result>" is new. Blanks at the end are left to [Model.extendedIDs].
	if strings.TrimSpace(beyond) == "" {
		return addedText, true
	}
	if strings.HasPrefix(beyond, addedText) {
		return "", true
	}
	return strings.TrimPrefix(addedText, beyond), true
}
