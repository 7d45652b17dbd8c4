package dataset

import (
	"fmt"
	"slices"

	"focus/internal/turn/picture"
)

// checkPictureSpans checks the column `pictures` of a sample or a node with n ids.
func checkPictureSpans(spans []PictureSpan, n int) error {
	end := 0
	for i, p := range spans {
		if !picture.ValidHash(p.SHA256) || p.Width < 1 || p.Height < 1 {
			return fmt.Errorf("picture %d has the hash %.80q and %d×%d pixels", i, p.SHA256, p.Width, p.Height)
		}
		if int(p.Start) < end || p.Length < 1 || p.End() > n {
			return fmt.Errorf("picture %d has the ids [%d, %d), which is empty or not within [%d, %d)", i, p.Start, p.End(), end, n)
		}
		end = p.End()
	}
	return nil
}

// checkPictures checks the pictures in the ids and in the messages of a row.
func checkPictures(s *Sample, say say) {
	if err := checkPictureSpans(s.Pictures, s.Len()); err != nil {
		say(ErrPicture, NoTurn, "%v", err)
		return
	}
	for i, p := range s.Pictures {
		if at := slices.Index(s.SampledMask[p.Start:p.End()], 1); at >= 0 {
			say(ErrPicture, NoTurn, "the id at %d is sampled, but belongs to picture %d", int(p.Start)+at, i)
		}
	}
	if !s.mayShowPictures() {
		return
	}
	list, err := decodeMessages(s.Messages)
	if err != nil {
		say(ErrText, NoTurn, "messages: %v", err)
	}
	for i, m := range list {
		for _, p := range m.Pictures {
			if !picture.ValidHash(p.SHA256) {
				say(ErrPicture, NoTurn, "a picture of message %d has the hash %.80q", i, p.SHA256)
			}
		}
	}
}

// joinPictures checks that the rows of a rollout have the same images, at the same positions, as its edges in the table
// `nodes`. So rollouts that share an edge share its images too.
func joinPictures(rows []*Sample, turns []rowTurn, edges []*Node, into *[]*RefusedError) {
	var inRows, inEdges []PictureSpan
	at := 0
	for _, t := range turns {
		for _, p := range t.row.Pictures {
			if start := int(p.Start); start >= t.from && start < t.from+len(t.added) {
				p.Start += int32(at - t.from)
				inRows = append(inRows, p)
			}
		}
		at += len(t.added)
	}
	at = 0
	for _, n := range edges {
		for _, p := range n.Pictures {
			p.Start += int32(at)
			inEdges = append(inEdges, p)
		}
		at += len(n.IDs)
	}
	if !slices.Equal(inRows, inEdges) {
		refusals(rows[0], into)(ErrPrefix, NoTurn, "the pictures of the rollout differ from those of the edges along branch %v", rows[0].Branch)
	}
}
