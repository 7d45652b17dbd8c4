package view

import (
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/rollout"
)

// message is one message of a conversation.
type message struct {
	Role, Name string
	Reasoning  *passage
	Text       passage
	// Parts is Text with its pictures. It is nil if there are none.
	Parts []part
	// Blocks is Text, split at its fences. It is nil if there are none.
	Blocks []block
	Calls  []call
	// Fields is Text without its escapes, if that is the JSON result of a tool.
	Fields []argument
	// Given numbers a reply that was given and not sampled, from 1. It is 0 for all other messages.
	Given int
}

// messagesOf reads the column messages. source is the address of the row's texts.
func messagesOf(s *dataset.Sample, source string) []message {
	var out []message
	var withPictures []rollout.Message
	if len(s.AllPictures()) > 0 {
		withPictures, _ = s.Conversation() // if it cannot be read, the text is still shown
	}
	for i, m := range gjson.ParseBytes(s.Messages).Array() {
		at := fmt.Sprintf("%sm%d.%d", source, s.Row, i)
		msg := message{Role: m.Get("role").String(), Name: m.Get("name").String(), Text: passageOf(m.Get("content").String(), at)}
		if r := m.Get("reasoning_content").String(); r != "" {
			p := passageOf(r, at+".r")
			msg.Reasoning = &p
		}
		switch {
		case i < len(withPictures) && len(withPictures[i].Pictures) > 0:
			msg.Parts = partsOf(withPictures[i], at)
		case msg.Role == string(rollout.RoleAssistant):
			msg.addCode(m, at)
		default:
			msg.addResult(m, at)
		}
		out = append(out, msg)
	}
	return out
}

// verdict is what the parser said about a call, or the environment about a turn.
type verdict struct {
	OK           bool
	What, Reason string
}

// step is a turn: what the model was told before it, its reply, and what became of it.
type step struct {
	// Number counts the turns of the rollout from 1, with the given ones, and Row is the row that has it.
	Number int
	Row    int32
	Fold   *foldStep
	// Agent took the turn. It is empty for the main agent.
	Agent string
	// Known counts the messages that the step before had too, and Told has the others. If the messages are
	// not known, Sent has the decoded tokens.
	Known int
	Told  []message
	Sent  []part
	// SentTokens is the number of tokens before the reply.
	SentTokens int
	// Tokens is the reply if the tokenizer is known. Reply is set if it is not, or if the reply has code.
	Tokens template.HTML
	Reply  *message
	// ShowTokens says that Tokens is visible without a click, although there is a Reply.
	ShowTokens bool
	// Changes are the files that the turn has changed, and MoreFiles counts those that the row leaves out.
	Changes   []changedFile
	MoreFiles int
	// Answer is what the environment said after the reply.
	Answer     []message
	AnswerSent []part
	// AnswerBelow says that only the fold that follows has the answer.
	AnswerBelow bool
	Verdicts    []verdict
	Info        dataset.TurnInfo
	// Advantage and Weight are nil if there is no credit.
	Advantage, Weight *float32
	// Logprob is the mean of the reply.
	Logprob *float64
	Class   int
	// Owner is another rollout in whose row the reply is trained.
	Owner rollout.RolloutID
	// Untrained says why nobody is trained on it.
	Untrained string
	// Found says that the query of the page is about this turn. FoundFirst is set for the first one.
	Found, FoundFirst bool
}

// talk builds the steps of a rollout.
type talk struct {
	// why is [snapshot.WhyUntrained].
	why    func(invalid string) string
	tok    Tokenizer
	colour string
	most   credits
	// owners has the rollout that trains each turn of the tree.
	owners map[turnPlace]rollout.RolloutID
	// source is the beginning of the addresses of texts.
	source string
	// differs is the first token that another rollout does not have.
	differs tokenPlace
	// markID is the id of that token on the page. It is empty in the rollout beside the first one.
	markID string
}

// turnPlace identifies a turn in its tree, and tokenPlace a token of a rollout. The row is -1 if there is
// none.
type (
	turnPlace struct {
		node int32
		turn int
	}
	tokenPlace struct{ row, at int }
)

// ownersOf finds the rollout that trains each turn.
func ownersOf(rows []*dataset.Sample) map[turnPlace]rollout.RolloutID {
	out := map[turnPlace]rollout.RolloutID{}
	for _, s := range rows {
		for _, t := range s.Info.Turns {
			if t.N > 0 && s.LossMask[t.At] == 1 {
				out[turnPlace{t.Node, t.Turn}] = s.RolloutID
			}
		}
	}
	return out
}

func (c *talk) steps(rows []*dataset.Sample) []step {
	var out []step
	var before []message
	for i, s := range rows {
		if i > 0 && s.Agent != rows[i-1].Agent {
			before = nil
		}
		msgs := messagesOf(s, c.source)
		asked := asks(msgs, len(s.Info.Turns))
		if given := asks(msgs, int(s.GivenTurns)+len(asked)); i == 0 && asked != nil && given != nil {
			for n, at := range given[:s.GivenTurns] {
				msgs[at].Given = n + 1
			}
		}
		mark := -1
		if c.differs.row == i {
			mark = c.differs.at
		}
		for k, t := range s.Info.Turns {
			st := c.step(s, k, mark)
			st.Number = int(s.GivenTurns) + len(out) + 1
			if k == 0 {
				st.SentTokens = t.At
				if asked != nil {
					st.Known, st.Told = unknown(before, msgs[:asked[0]])
				} else {
					st.Sent = c.decoded(s, 0, t.At)
				}
			}
			end := len(msgs)
			switch {
			case asked != nil:
				if k+1 < len(asked) {
					end = asked[k+1]
				}
				st.Answer = msgs[asked[k]+1 : end]
				if reply := &msgs[asked[k]]; st.Tokens == "" || reply.hasCode() {
					st.Reply = reply
				}
			case k+1 < len(s.Info.Turns):
				st.AnswerSent = c.decoded(s, t.At+t.N, s.Info.Turns[k+1].At)
			}
			st.AnswerBelow = k == len(s.Info.Turns)-1 && s.Kind == dataset.KindTask && i+1 < len(rows) && rows[i+1].Kind == dataset.KindFold && rows[i+1].Agent == s.Agent
			out = append(out, st)
		}
		if msgs != nil {
			before = msgs
		}
	}
	return out
}

// asks returns the position of the assistant message of each turn. It returns nil if the messages do not
// have one for each.
func asks(msgs []message, turns int) []int {
	var out []int
	for i, m := range msgs {
		if m.Role == string(rollout.RoleAssistant) {
			out = append(out, i)
		}
	}
	if len(out) < turns || turns == 0 {
		return nil
	}
	return out[len(out)-turns:]
}

// unknown returns the messages that before does not have at the same place, and how many it has.
func unknown(before, msgs []message) (int, []message) {
	n := 0
	for n < len(msgs) && n < len(before) && msgs[n].looksLike(before[n]) {
		n++
	}
	return n, msgs[n:]
}

// looksLike reports whether two messages have the same role, the same ends of their text, and the same pictures.
func (m message) looksLike(other message) bool {
	samePicture := func(a, b part) bool {
		return a.Picture == b.Picture || a.Picture != nil && b.Picture != nil && a.Picture.SHA256 == b.Picture.SHA256
	}
	return m.Role == other.Role && m.Text.Head == other.Text.Head && m.Text.Tail == other.Text.Tail && slices.EqualFunc(m.Parts, other.Parts, samePicture)
}

// step describes turn k of a row, without what was said around it.
func (c *talk) step(s *dataset.Sample, k, mark int) step {
	t := s.Info.Turns[k]
	st := step{Row: s.Row, Agent: s.Agent, Info: t, Verdicts: verdicts(t), Class: (steps - 1) / 2}
	st.Changes, st.MoreFiles = changesOfTurn(s, k)
	// The message lacks a call that the parser could not read, so only the tokens show that mistake.
	st.ShowTokens = c.colour != colourNone || slices.ContainsFunc(t.Attempts, func(a dataset.AttemptInfo) bool { return a.Status != rollout.ParseOK })
	if t.N == 0 {
		return st
	}
	class := paint(c.colour, s, c.most)
	st.Class = class(t.At)
	if c.tok != nil {
		st.Tokens = markup(c.tok, s, t.At, t.At+t.N, class, mark, c.markID)
	}
	if s.Advantages != nil {
		st.Advantage = new(s.Advantage(t))
	}
	if s.Weights != nil {
		st.Weight = &s.Weights[t.At]
	}
	if s.Info.Invalid != dataset.InvalidUnscored {
		sum := 0.0
		for _, l := range s.Logprobs[t.At : t.At+t.N] {
			sum += float64(l) / float64(t.N)
		}
		st.Logprob = &sum
	}
	if s.LossMask[t.At] == 0 {
		st.Owner = c.owners[turnPlace{t.Node, t.Turn}]
		st.Untrained = c.why(s.Info.Invalid)
	}
	return st
}

// verdicts says what became of each call of a turn, and of the turn. If the turn has a failure, one verdict has
// it with all calls that could be read, because the row does not say which of them failed.
func verdicts(t dataset.TurnInfo) []verdict {
	var out []verdict
	var read []string
	for _, a := range t.Attempts {
		v := verdict{OK: a.Status == rollout.ParseOK, What: a.Name, Reason: a.Reason}
		if v.What == "" {
			v.What = "call"
		}
		if !v.OK && v.Reason == "" {
			v.Reason = string(a.Status)
		}
		for _, l := range a.Accepted {
			v.Reason += " accepted by " + string(l)
		}
		if v.OK && t.Failure != nil {
			read = append(read, v.What+v.Reason)
			continue
		}
		out = append(out, v)
	}
	if f := t.Failure; f != nil {
		cause := strings.ReplaceAll(f.Cause, "_", " ")
		if len(read) > 0 {
			cause = strings.Join(read, ", ") + ": " + cause
		}
		out = append(out, verdict{What: cause})
	}
	return out
}
