package serve

import (
	"encoding/json"
	"slices"

	"focus/internal/turn/replytext"
	"focus/rollout"
)

// readStopStrings reads the field stop, which is a string or a list of them.
func (s *Server) readStopStrings(f *fields, o *order) *apiError {
	if !f.has("stop") {
		return nil
	}
	var stops []string
	if f.raw["stop"][0] == '"' {
		stops = []string{f.text("stop")}
	} else if json.Unmarshal(f.raw["stop"], &stops) != nil {
		f.fail("stop", "a string or a list of strings")
		return f.err
	}
	switch {
	case len(stops) == 0:
		return nil
	case slices.Contains(stops, ""):
		return badRequest("stop", "stop cannot contain an empty string")
	case s.config.Tokenizer == nil || o.stream.on || o.minTokens > 0:
		return badRequest("stop", "stop is not supported with stream, with min_tokens, or without a tokenizer")
	}
	o.sampling.StopStrings = stops
	return nil
}

// endsWithStopID reports whether the last id of a reply is one of stops.
func (r Reply) endsWithStopID(stops []rollout.TokenID) bool {
	return len(r.Tokens) > 0 && slices.Contains(stops, r.Tokens[len(r.Tokens)-1].ID)
}

// stopStringIn returns the first of stops in a reply, or "".
func (s *Server) stopStringIn(rep Reply, stops []string) string {
	if len(stops) == 0 {
		return ""
	}
	stop, _ := replytext.FirstStop(s.config.Tokenizer.Decode(rep.ids()), 0, stops)
	return stop
}

// ending returns the text of a whole reply and its stop_reason. A stop string cuts the text, and never the ids.
func (s *Server) ending(o *order, rep Reply) (text string, reason any) {
	if rep.Finish != rollout.FinishStop || rep.endsWithStopID(o.sampling.StopIDs) {
		return s.text(s.visible(o, rep), o), s.stopReason(o, rep)
	}
	stop := s.stopStringIn(rep, o.sampling.StopStrings)
	text = s.text(rep.ids(), o)
	shown, end := replytext.FirstStop(text, 0, []string{stop})
	switch {
	case shown == "": // it has a special token, which the text leaves out
		return text, stop
	case o.keepStopText:
		return text[:end], stop
	}
	return text[:end-len(stop)], stop
}
