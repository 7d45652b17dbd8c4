package replytext

import "strings"

// CountAfterStop is the key of rollout.State.Counts for the ids that were sampled after a stop string.
const CountAfterStop = "tokens.after_stop"

// FirstStop returns the stop string that is complete first in text, and the offset at which it ends. Only a string
// that ends after the offset seen counts. stop is empty if there is none.
//
// The result stays the same when the text grows, so it does not matter how far a server has sampled. Of two
// strings that end together, the first in the list wins, as in v1/engine/detokenizer.py of vLLM 0.32.0.
func FirstStop(text string, seen int, stops []string) (stop string, end int) {
	for _, s := range stops {
		from := min(max(0, seen-len(s)+1), len(text))
		i := strings.Index(text[from:], s)
		if s == "" || i < 0 {
			continue
		}
		if at := from + i + len(s); stop == "" || at < end {
			stop = s
			end = at
		}
	}
	return stop, end
}

// HasStop reports whether text has one of the stop strings.
func HasStop(text string, stops []string) bool {
	stop, _ := FirstStop(text, 0, stops)
	return stop != ""
}

// StopBegun reports whether text ends with the beginning of one of the stop strings.
func StopBegun(text string, stops []string) bool {
	for _, s := range stops {
		for n := min(len(s)-1, len(text)); n > 0; n-- {
			if strings.HasSuffix(text, s[:n]) {
				return true
			}
		}
	}
	return false
}

// LongestStop returns the length of the longest stop string in bytes. No stop string takes more ids than that.
func LongestStop(stops []string) int {
	n := 0
	for _, s := range stops {
		n = max(n, len(s))
	}
	return n
}
