package dataset

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"focus/internal/turn/content"
	"focus/rollout"
)

// ErrNoRollout: the run has no row of this rollout.
var ErrNoRollout = errors.New("no such rollout")

// Inspection says how a rollout is printed.
type Inspection struct {
	// Decode turns ids into text. With nil, the messages of a row are printed
	// instead.
	Decode func([]rollout.TokenID) string
	// MaxText is the most characters of a text that was not sampled; 0 is no
	// limit.
	MaxText int
}

// Rollout returns the rows of the rollout whose id begins with prefix. It reads only their
// record batches.
func (r *Run) Rollout(prefix string) ([]*Sample, error) {
	var in Pair
	var at places
	var other rollout.RolloutID
	row := -1
	for _, pair := range r.Manifest.Pairs() {
		l, err := r.places(pair)
		if err != nil {
			return nil, fmt.Errorf("find rollout %s: %w", prefix, err)
		}
		for i, id := range l.IDs {
			switch {
			case !strings.HasPrefix(string(id), prefix):
				continue
			case string(id) == prefix:
				return r.rowsOf(pair, l, i)
			case row >= 0:
				other = id
			default:
				in, at, row = pair, l, i
			}
		}
	}
	if row < 0 {
		return nil, fmt.Errorf("find rollout %s in %s: %w", prefix, r.Dir, ErrNoRollout)
	}
	if other != "" {
		return nil, fmt.Errorf("find rollout %s: both %s and %s begin with it; give more of the id", prefix, at.IDs[row], other)
	}
	return r.rowsOf(in, at, row)
}

// readRollout is [Run.readSamples] for the rows of a rollout. It returns nil for all
// others.
func (r *Run) readRollout(id rollout.RolloutID) batchReader[Sample] {
	return rowsWhere(rolloutColumn, string(id), r.readSamples)
}

// WriteText prints a rollout for a person: turns, tool calls, rewards and
// tokens.
func (in Inspection) WriteText(w io.Writer, rows []*Sample) error {
	var b strings.Builder
	rewrites := RewritesOf(rows)
	for i, s := range rows {
		if i == 0 {
			fmt.Fprintf(&b, "rollout %s of task %s, group %s, tree %s, branch %v, attempt %d\n",
				s.RolloutID, taskName(s.Info.Task.Source, s.TaskID), s.GroupID, s.TreeID, s.Branch, s.Attempt)
			fmt.Fprintf(&b, "  %s: %s\n", s.StopReason, s.StopReason.Sentence())
			if s.Truncated && !s.StopReason.Truncated() {
				b.WriteString("  truncated: A reply reached a token limit or was ended in a loop.\n")
			}
			writeRewards(&b, rows)
			if f := s.Info.Failure; f != nil {
				fmt.Fprintf(&b, "  failure: %s (%s)\n", f.Cause, f.Class)
			}
			writeErrors(&b, rows)
			in.program(&b, rows[len(rows)-1])
		}
		whole, err := s.WithFoldMessages(rows)
		if err != nil {
			return err
		}
		in.row(&b, whole)
		if s.isUntrainedFold() || !slices.ContainsFunc(rows[:i+1], func(s *Sample) bool { return s.Kind != KindFold }) {
			fmt.Fprintf(&b, "  asked %s\n", whenAsked(s.Info.Turns[0], rows))
		}
		writeRewrites(&b, rewrites[i])
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// whenAsked names the turn of the task before a fold whose row is not at its place.
func whenAsked(fold TurnInfo, rows []*Sample) string {
	when := "before the first turn"
	for _, s := range rows {
		for _, t := range s.Info.Turns {
			if t.Fold == nil && (t.Node < fold.Node || t.Node == fold.Node && t.Turn < fold.Turn) {
				when = fmt.Sprintf("after [%d, %d) of sequence %d", t.At, t.At+t.N, s.Row)
			}
		}
	}
	return when
}

func writeRewrites(b *strings.Builder, rewrites []RewriteInfo) {
	for _, r := range rewrites {
		when := ""
		if r.Turn == NoTurn {
			when = " before this sequence"
		}
		fmt.Fprintf(b, "  fold%s: %s\n", when, r)
	}
}

func (in Inspection) row(b *strings.Builder, s *Sample) {
	sampled, loss := 0, 0
	for i := range s.SampledMask {
		sampled, loss = sampled+int(s.SampledMask[i]), loss+int(s.LossMask[i])
	}
	fmt.Fprintf(b, "\nsequence %d, %s: %d tokens, %d sampled, %d with loss", s.Row, s.Kind, s.Len(), sampled, loss)
	if len(s.Pictures) > 0 {
		inPictures := 0
		for _, p := range s.Pictures {
			inPictures += int(p.Length)
		}
		fmt.Fprintf(b, ", %d in images", inPictures)
	}
	if v := s.Info.Volatile; v != nil && v.ReplyBegun {
		b.WriteString(", begins inside a reply")
	}
	if len(s.turnsOfMessages()) < len(s.Info.Turns) {
		b.WriteString(", ends with a fold in place")
	}
	if s.Info.Agent != "" {
		fmt.Fprintf(b, ", agent %q", s.Info.Agent)
	}
	if !s.Valid {
		fmt.Fprintf(b, ", not valid: %s", s.Info.Invalid)
	}
	b.WriteString("\n")
	if l := s.Sampling; l != nil {
		fmt.Fprintf(b, "  temperature %g, top_p %g, top_k %d, min_p %g, %s logprobs\n", l.Temperature, l.TopP, l.TopK, l.MinP, s.Info.LogprobMode)
	}
	if in.Decode == nil {
		in.messages(b, s)
	}
	turn := 0
	for i, span := range s.Spans {
		fmt.Fprintf(b, "  [%d, %d) %s, node %d", span.Start, s.SpanEnd(i), span.Kind, span.Node)
		if span.Kind == rollout.PieceGenerated {
			for s.Info.Turns[turn].At+s.Info.Turns[turn].N <= int(span.Start) {
				turn++
			}
			fmt.Fprintf(b, ", policy %s", span.Version)
			if s.Info.Turns[turn].At == int(span.Start) {
				b.WriteString(describe(s, turn))
			}
		}
		b.WriteString("\n")
		if in.Decode != nil {
			in.text(b, in.decode(s, int(span.Start), int(s.SpanEnd(i))), span.Kind)
		}
	}
}

// decode returns the text of some ids of a row, with a note in place of each picture.
func (in Inspection) decode(s *Sample, from, to int) string {
	var b strings.Builder
	for ids, p := range s.Parts(from, to) {
		if p != nil {
			b.WriteString(pictureNote(p.Picture()))
			continue
		}
		b.WriteString(in.Decode(ids))
	}
	return b.String()
}

// pictureNote has enough of the hash to find the file.
func pictureNote(p rollout.Picture) string {
	return fmt.Sprintf("[image %.12s, %d×%d]", p.SHA256, p.Width, p.Height)
}

// describe summarises turn k of a row in one line.
func describe(s *Sample, k int) string {
	t := s.Info.Turns[k]
	var b strings.Builder
	if s.ReplyGoesOn(k) {
		b.WriteString(", the reply goes on")
	} else {
		fmt.Fprintf(&b, ", finish %s", t.Finish)
	}
	if s.Advantages != nil && t.N > 0 {
		fmt.Fprintf(&b, ", advantage %g", s.Advantage(t))
	}
	if t.Action != "" {
		fmt.Fprintf(&b, ", %s", t.Action)
	}
	for _, a := range t.Attempts {
		var notes []string
		// The parser says ok about a call that it can read. If the turn failed, the call was perhaps not ok.
		if a.Status != rollout.ParseOK || t.Failure == nil {
			notes = append(notes, string(a.Status))
		}
		for _, l := range a.Accepted {
			notes = append(notes, "accepted by "+string(l))
		}
		fmt.Fprintf(&b, ", call %s", a.Name)
		if len(notes) > 0 {
			fmt.Fprintf(&b, " (%s)", strings.Join(notes, ", "))
		}
	}
	if t.Reward != nil {
		fmt.Fprintf(&b, ", reward %s", number(t.Reward))
	}
	if t.Outcome != nil {
		fmt.Fprintf(&b, ", outcome %s", number(t.Outcome))
	}
	if t.Failure != nil {
		fmt.Fprintf(&b, ", failed by %s", t.Failure.Cause)
	}
	if f := t.Fold; f != nil {
		switch {
		case f.Issue != "":
			fmt.Fprintf(&b, ", fold rejected: %s", f.Issue)
		case s.Info.Volatile != nil && s.Info.Volatile.SubAgent:
			b.WriteString(", sub-agent")
		case k+1 < len(s.Info.Turns):
			b.WriteString(", fold goes on")
		case f.Replaced != nil:
			fmt.Fprintf(&b, ", fold replaced messages [%d, %d)", f.Replaced[0], f.Replaced[1])
		default:
			b.WriteString(", fold changed nothing")
		}
	}
	return b.String()
}

// text prints the indented text of a span. It shortens only text that was not
// sampled.
func (in Inspection) text(b *strings.Builder, text string, kind rollout.PieceKind) {
	if r := []rune(text); kind != rollout.PieceGenerated && in.MaxText > 0 && len(r) > in.MaxText {
		text = string(r[:in.MaxText/2]) + fmt.Sprintf(" … %d characters … ", len(r)-in.MaxText) + string(r[len(r)-in.MaxText/2:])
	}
	for line := range strings.Lines(text) {
		fmt.Fprintf(b, "    | %s\n", strings.Map(printable, strings.TrimSuffix(line, "\n")))
	}
}

// shown makes text safe for a terminal.
func shown(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' {
			return r
		}
		return printable(r)
	}, text)
}

// oneLine makes text safe and keeps it on one line.
func oneLine(text string) string { return strings.Map(printable, text) }

// printable replaces characters that control the terminal.
func printable(r rune) rune {
	if r != '\t' && unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
		return '\uFFFD'
	}
	return r
}

func (in Inspection) messages(b *strings.Builder, s *Sample) {
	list, err := decodeMessages(s.Messages)
	if err != nil {
		b.WriteString("  (the conversation of this sequence is no longer known; give a tokenizer to read its tokens)\n")
		return
	}
	for _, m := range list {
		fmt.Fprintf(b, "  %s:\n", m.Role)
		kind := rollout.PieceObservation
		if m.Role == rollout.RoleAssistant {
			kind = rollout.PieceGenerated
		}
		if m.Reasoning != "" {
			in.text(b, "(thinking) "+m.Reasoning, kind)
		}
		in.text(b, content.Text(m, pictureNote), kind)
		for _, c := range m.ToolCalls {
			in.text(b, fmt.Sprintf("call %s %s", c.Name, c.Arguments), kind)
		}
	}
}
