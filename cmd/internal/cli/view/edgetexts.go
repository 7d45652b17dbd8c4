package view

import (
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/text/shorten"
	"focus/rollout"
)

const (
	// startBytes is the length of the start of a text.
	startBytes = 200
	// maxExcerpts is enough for the replies before a fold, its notes, and the replies after it.
	maxExcerpts = 3
)

// edgeTexts finds what the model wrote on the edges of a tree.
type edgeTexts struct {
	tok   Tokenizer
	nodes map[int32]*dataset.NodeView
	turns map[turnPlace]rowTurn
}

// rowTurn is turn k of a row.
type rowTurn struct {
	row *dataset.Sample
	k   int
}

func edgeTextsOf(tok Tokenizer, nodes []*dataset.NodeView, rows []*dataset.Sample) edgeTexts {
	out := edgeTexts{tok, map[int32]*dataset.NodeView{}, map[turnPlace]rowTurn{}}
	for _, n := range nodes {
		out.nodes[n.Node] = n
	}
	for _, s := range rows {
		for k, t := range s.Info.Turns {
			out.turns[turnPlace{t.Node, t.Turn}] = rowTurn{s, k}
		}
	}
	return out
}

// excerpt is the beginning of consecutive turns that have the same label, on one line.
type excerpt struct {
	// Label is that of [labelOf].
	Label, Text string
	// unknown says that the text of a turn is not known, so the texts of later turns are left out too.
	unknown bool
}

// excerpts has the replies of an edge apart from its notes, so that long replies do not hide the first fold.
type excerpts []excerpt

// String returns the excerpts as one text.
func (all excerpts) String() string {
	var texts []string
	for _, one := range all {
		if one.Label != "" {
			texts = append(texts, "["+one.Label+"] "+one.Text)
		} else {
			texts = append(texts, one.Text)
		}
	}
	return strings.Join(texts, replyEnd)
}

// start returns the beginning of what the model wrote on the way to some nodes.
func (e edgeTexts) start(nodes []int32) (out excerpts) {
	more := false
	for n, turn := range e.turnsOf(nodes) {
		label := e.label(n.Node, turn)
		if len(out) == 0 || out[len(out)-1].Label != label {
			more = len(out) == maxExcerpts
			if more {
				break
			}
			out = append(out, excerpt{Label: label})
		}
		if last := &out[len(out)-1]; !last.unknown && len(last.Text) <= startBytes {
			text, known := e.reply(n, turn)
			last.Text, last.unknown = last.Text+text, !known
		}
	}
	for i := range out {
		out[i].Text = shortened(out[i].Text)
	}
	if more && !strings.HasSuffix(out[maxExcerpts-1].Text, "…") {
		out[maxExcerpts-1].Text += " …"
	}
	return slices.DeleteFunc(out, func(one excerpt) bool { return one.Label == "" && one.Text == "" })
}

// turnsOf walks the turns of some nodes.
func (e edgeTexts) turnsOf(nodes []int32) iter.Seq2[*dataset.NodeView, int] {
	return func(yield func(*dataset.NodeView, int) bool) {
		for _, node := range nodes {
			n := e.nodes[node]
			for turn := 0; n != nil && turn < int(n.Turns); turn++ {
				if !yield(n, turn) {
					return
				}
			}
		}
	}
}

// label is empty for a turn that no row has.
func (e edgeTexts) label(node int32, turn int) string {
	at, inRow := e.turns[turnPlace{node, turn}]
	if !inRow {
		return ""
	}
	return labelOf(at.row, at.k)
}

// replyEnd stands between two replies.
const replyEnd = " ¶ "

func shortened(text string) string {
	text = shorten.Text(strings.TrimSuffix(text, replyEnd), startBytes, 0)
	return strings.Join(strings.Fields(visible(text)), " ")
}

// reply returns at least the start of a turn's text.
func (e edgeTexts) reply(n *dataset.NodeView, turn int) (text string, known bool) {
	at, inRow := e.turns[turnPlace{n.Node, turn}]
	if !inRow {
		return e.leftOpen(n, turn)
	}
	t := at.row.Info.Turns[at.k]
	// The message has a call without its JSON, which would fill the room and is the same in all siblings.
	if e.tok == nil || t.ToolCalls > 0 && t.Status == rollout.ParseOK {
		if whole := at.message(); whole != "" {
			return whole + replyEnd, true
		}
	}
	if e.tok == nil {
		return "", false
	}
	text = e.decodeStart(at.row.TokenIDs[t.At : t.At+t.N])
	if at.row.ReplyGoesOn(at.k) {
		return text, true
	}
	return text + replyEnd, true
}

// leftOpen returns the text of an edge that no row has. Its ids end with its last reply, but nothing says where an
// earlier reply is, unless all ids were sampled.
func (e edgeTexts) leftOpen(n *dataset.NodeView, turn int) (text string, known bool) {
	sent := len(n.IDs) - int(n.Tokens)
	if e.tok == nil || turn > 0 || sent < 0 || n.Turns > 1 && sent > 0 {
		return "", false
	}
	return e.decodeStart(n.IDs[sent:]), true
}

// added returns all text that the edges to some nodes have added to the context. It needs the tokenizer.
func (e edgeTexts) added(nodes []int32) string {
	if e.tok == nil {
		return ""
	}
	var ids []rollout.TokenID
	for _, node := range nodes {
		ids = append(ids, e.nodes[node].IDs...)
	}
	return visible(decode(e.tok, ids))
}

// decodeStart decodes enough ids for a start, without the marks of the chat template.
func (e edgeTexts) decodeStart(ids []rollout.TokenID) string {
	return decode(e.tok, slices.DeleteFunc(slices.Clone(ids[:min(len(ids), 2*startBytes)]), e.tok.Special))
}

// message returns the text and the calls of a whole reply. It is empty for a segment, which is only a part of its
// message.
func (at rowTurn) message() string {
	if at.row.ReplyGoesOn(at.k) || replyBegun(at.row, at.k) {
		return ""
	}
	list, _ := at.row.Conversation() // if it cannot be read, no reply has a position
	position := at.row.ReplyPositions(list)[at.k]
	if position < 0 {
		return ""
	}
	m := list[position]
	var text strings.Builder
	text.WriteString(m.Reasoning + " " + m.Content)
	for _, call := range m.ToolCalls {
		var arguments []string
		for _, v := range gjson.ParseBytes(call.Arguments).ForEach {
			arguments = append(arguments, v.String())
		}
		text.WriteString(" " + call.Name + "(" + strings.Join(arguments, ", ") + ")")
	}
	return text.String()
}
