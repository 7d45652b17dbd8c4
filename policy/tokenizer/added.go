package tokenizer

import (
	"cmp"
	"slices"
)

// AddedToken is a token that is found in the text before the model splits it into words.
type AddedToken struct {
	ID         int32  `json:"id"`
	Content    string `json:"content"`
	SingleWord bool   `json:"single_word"` // matches only if no word character is next to it
	LStrip     bool   `json:"lstrip"`      // also matches the whitespace before it
	RStrip     bool   `json:"rstrip"`      // also matches the whitespace after it
	Normalized bool   `json:"normalized"`  // matched in the normalized text
	Special    bool   `json:"special"`     // Hugging Face can leave it out when decoding; matching is the same
}

// addedSet has the added tokens. It finds them in two passes: before and after the
// normalizer.
type addedSet struct {
	tokens     []AddedToken // by ascending id
	ids        map[string]int32
	byID       map[int32]int // index in tokens
	has        []bool        // by id from first on: whether it is an added token
	first      int
	raw        *matcher // tokens that are matched before the normalizer
	normalized *matcher // tokens that are matched after the normalizer
}

// assignIDs gives the listed tokens their ids. Like Hugging Face, it ignores the ids in
// the file: a token in the vocabulary has its id there, and the others get the next free
// ids. If a token is listed twice, the last entry counts.
func assignIDs(listed []AddedToken, v *vocab) []AddedToken {
	var tokens []AddedToken
	at := map[string]int{}
	next := int32(v.count())
	for _, a := range listed {
		if a.Content == "" {
			continue
		}
		if i, ok := at[a.Content]; ok {
			a.ID = tokens[i].ID
			tokens[i] = a
			continue
		}
		id, ok := v.spelled(a.Content)
		if !ok {
			id = next
			next++
		}
		a.ID = id
		at[a.Content] = len(tokens)
		tokens = append(tokens, a)
	}
	return tokens
}

func newAddedSet(h header, v *vocab, norm []normalizer) *addedSet {
	s := &addedSet{ids: map[string]int32{}, byID: map[int32]int{}}
	if s.tokens = slices.Clone(h.Added); !h.FixedIDs {
		s.tokens = assignIDs(h.Added, v)
	}
	slices.SortStableFunc(s.tokens, func(a, b AddedToken) int { return cmp.Compare(a.ID, b.ID) })
	var raw, normalized []pattern
	for i, a := range s.tokens {
		s.ids[a.Content] = a.ID
		s.byID[a.ID] = i
		p := pattern{text: a.Content, token: a}
		if !a.Normalized {
			raw = append(raw, p)
			continue
		}
		for _, n := range norm {
			p.text, _ = n.normalize(p.text, nil)
		}
		normalized = append(normalized, p)
	}
	if len(s.tokens) > 0 {
		s.first = int(s.tokens[0].ID)
	}
	s.has = make([]bool, s.size()-s.first)
	for id := range s.byID {
		s.has[int(id)-s.first] = true
	}
	s.raw = newMatcher(raw)
	s.normalized = newMatcher(normalized)
	return s
}

func (s *addedSet) size() int {
	if len(s.tokens) == 0 {
		return 0
	}
	return int(s.tokens[len(s.tokens)-1].ID) + 1
}

// text returns the text of an added token.
func (s *addedSet) text(id int32) (string, bool) {
	if !s.contains(id) {
		return "", false
	}
	return s.tokens[s.byID[id]].Content, true
}

func (s *addedSet) contains(id int32) bool {
	i := int(id) - s.first
	return i >= 0 && i < len(s.has) && s.has[i]
}
