package response

import (
	"iter"
	"maps"

	"focus/parser/internal/pyregex"
)

// Region is a part of a reply that belongs to one field of the response template, or to none. All
// positions are byte offsets.
type Region struct {
	// Field is the template's field that the region belongs to. It is nil for text that belongs to no field.
	Field *Field
	// Start and End are the bounds of the region with its markers. From and To are the bounds of the text
	// between the markers.
	Start, From, To, End int
	// Unclosed says that the text ended before the closing marker of a region that a marker has opened.
	Unclosed bool
	// Groups has the texts of the named groups in the region's opening and closing markers.
	Groups map[string]string
}

// Lead returns the part of a prompt that already belongs to the reply. That is the text after the last start anchor.
// found is false if the prompt has no anchor.
func (t *Template) Lead(prompt string) (lead string, found bool) {
	anchors := t.anchor.All(prompt)
	if len(anchors) == 0 {
		return "", false
	}
	return prompt[anchors[len(anchors)-1].End:], true
}

// markerMatcher looks for one opening or closing marker in a reply.
type markerMatcher struct {
	matcher *pyregex.Matcher
	// opens is the field that the marker opens. It is nil for a closing marker.
	opens *Field
}

// Regions divides a reply into the regions of the template's fields. inside is the field in which the reply begins, or
// nil. Inside a region, only its closing marker counts. Text outside of marked regions is left out if it is empty.
func (t *Template) Regions(text string, inside *Field) iter.Seq[Region] {
	return func(yield func(Region) bool) {
		outside, closing := t.markerMatchers(text)
		pos := 0
		for open := (Region{Field: inside}); ; {
			if open.Field != nil && open.Field != t.implicit {
				r := closeRegion(open, text, closing[open.Field])
				// The walk ends at an empty region, because two empty markers at one place would match for ever.
				if !yield(r) || r.End == r.Start && r.Field != inside {
					return
				}
				pos = r.End
				inside = nil
			}
			m, opens, found := firstMarker(text, pos, outside)
			between := Region{Field: t.implicit, Start: pos, From: pos, To: m.Start, End: m.Start}
			if opens == nil {
				between.End = m.End
				between.Groups = m.Groups
			}
			if between.From < between.To && !yield(between) {
				return
			}
			// The walk also ends at an empty marker that makes no progress: at the end of the text it opens nothing,
			// and one that closes nothing would match for ever.
			if !found || m.Start == len(text) || opens == nil && m.End == pos {
				return
			}
			pos = m.End
			open = Region{Field: opens, Start: m.Start, From: m.End, Groups: m.Groups}
		}
	}
}

// markerMatchers returns the markers that count outside of a region, and the closing marker of each field.
func (t *Template) markerMatchers(text string) (outside []markerMatcher, closing map[*Field][]markerMatcher) {
	closing = map[*Field][]markerMatcher{}
	for _, f := range t.Fields {
		if f.Open != nil {
			outside = append(outside, markerMatcher{f.Open.In(text), f})
		}
		if f.Close != nil {
			closing[f] = []markerMatcher{{matcher: f.Close.In(text)}}
		}
	}
	return append(outside, closing[t.implicit]...), closing
}

// closeRegion finds the end of a region that has been opened.
func closeRegion(r Region, text string, closing []markerMatcher) Region {
	m, _, found := firstMarker(text, r.From, closing)
	r.To = m.Start
	r.End = m.End
	r.Unclosed = !found && len(closing) > 0
	if r.Groups == nil {
		r.Groups = m.Groups
	} else {
		maps.Copy(r.Groups, m.Groups)
	}
	return r
}

// firstMarker returns the marker that begins first. Of several there, it takes the longest, and then the first in
// the list. Without a marker, m is the empty match at the end of the text.
//
// All markers are tried at each place before the next place. A search for each one alone would pass over the same
// text again for each region.
func firstMarker(text string, pos int, watches []markerMatcher) (m pyregex.Match, opens *Field, found bool) {
	for ; pos <= len(text); pos = pyregex.After(text, pos) {
		for _, w := range watches {
			other, ok := w.matcher.At(pos)
			if ok && (!found || other.End > m.End) {
				m, opens = other, w.opens
				found = true
			}
		}
		if found {
			return m, opens, true
		}
	}
	return pyregex.Match{Start: len(text), End: len(text)}, nil, false
}
