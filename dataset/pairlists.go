package dataset

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
)

// pairList names something that the rows of one pair have, so that a resumed writer need not read those rows.
type pairList struct {
	Names []string `json:"names"`
	// Check covers the names and the content of the pair. A wrong list would cost rows their images, or play a task twice.
	Check string `json:"check"`
}

func newPairList(p Pair, names []string) pairList {
	return pairList{names, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s %q", p.ID(), names)))}
}

func writeList(cfg Config, folder string, p Pair, names []string) error {
	text, err := json.Marshal(newPairList(p, names))
	if err != nil {
		return err
	}
	return writeNotesFile(cfg, folder, p.Number, text)
}

// readList returns the list of a pair. ok is false if it is missing, damaged or of other rows.
func readList(dir, folder string, p Pair) (names []string, ok bool) {
	var stored pairList
	text, err := os.ReadFile(notesFile(dir, folder, p.Number))
	if err != nil || json.Unmarshal(text, &stored) != nil {
		return nil, false
	}
	return stored.Names, stored.Check == newPairList(p, stored.Names).Check
}
