package view

import (
	"cmp"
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
	// AsBefore is set in an entry that stands for this many messages, which the page has shown already.
	AsBefore int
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
	// Label is that of [labelOf].
	Label string
	// Rewrites are the folds after this turn. Only the first turn can have RewritesBefore.
	Rewrites, RewritesBefore []dataset.RewriteInfo
	// NewTools names the tools of the turn, if the environment has just changed them.
	NewTools string
	// GoesOn says that the turn is a segment, and the next one continues its reply.
	GoesOn bool
	// Resumes says that the turn continues the reply of an earlier row. ResumesFrom is then its decoded prompt.
	Resumes     bool
	ResumesFrom []part
	// unused says that the turn is a reply that an agent program did not use.
	unused bool
	// Agent took the turn. It is empty for the main agent.
	Agent string
	// Known counts the messages that the step before had too, and Told has the others. If the messages are
	// not known, Sent has the decoded tokens.
	Known int
	Told  []message
	Sent  []part
	// SentTokens is the number of tokens before the reply.
	SentTokens int
	// Tokens is the reply if the tokenizer is known. Reply is set if it is not, or if the reply has code or a
	// given beginning.
	Tokens template.HTML
	Reply  *message
	// sampled has the ids of the reply if the tokenizer is known.
	sampled []rollout.TokenID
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
	// AnswerAfterSubAgents says that the turn has started sub-agents. Their last step has its answer as CallersAnswer.
	AnswerAfterSubAgents bool
	CallersAnswer        []message
	// ofSubAgent says that a sub-agent took the turn.
	ofSubAgent bool
	Verdicts   []verdict
	Info       dataset.TurnInfo
	// Advantage and Weight are nil if no estimator ran.
	Advantage, Weight *float32
	// Logprob is the mean of the reply.
	Logprob *float64
	Class   int
	// Stretch is set if the step is coloured by value.
	Stretch *stretch
	// Owner is another rollout in whose row the reply is trained.
	Owner rollout.RolloutID
	// Untrained says why nobody is trained on it.
	Untrained string
	// Found says that the query of the page is about this turn. FoundFirst is set for the first one.
	Found, FoundFirst bool
	// complete adds the texts and the numbers of the tokens. They are costly, so only the steps of one part get them.
	complete func(*step)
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
	// successes has the rows of each successful rollout of the tree.
	successes [][]*dataset.Sample
	// source is the beginning of the addresses of texts.
	source string
	// differs is the first token that another rollout does not have.
	differs tokenPlace
	// markID is the id of that token on the page. It is empty in the rollout beside the first one.
	markID string
	// onlyTexts spares a search the markup of the tokens, and withoutLost spares it the lost words of the folds.
	onlyTexts, withoutLost bool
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

// steps returns the steps of a rollout, which are not complete yet.
func (c talk) steps(rows []*dataset.Sample) []step {
	var out []step
	all := c.foldedRowsOf(inPageOrder(rows))
	numbers := turnNumbers(all.rows)
	toolChanges := 0
	for i, s := range all.rows {
		if len(s.Info.Turns) == 0 {
			continue
		}
		own := make([]step, len(s.Info.Turns))
		for k, t := range s.Info.Turns {
			own[k] = step{Number: numbers[turnPlace{t.Node, t.Turn}], Row: s.Row, Agent: s.Agent, Info: t, unused: s.Unused() && t.Fold == nil}
			own[k].ofSubAgent = isOfSubAgent(s)
			own[k].complete = func(st *step) { c.complete(st, all, i, k) }
		}
		addRewrites(own, all.rewrites[i])
		if v := s.Info.Volatile; s.Kind == dataset.KindTask && v != nil && v.ToolChanges > toolChanges {
			toolChanges = v.ToolChanges
			own[0].NewTools = toolNamesOf(s)
		}
		out = append(out, own...)
	}
	slices.SortFunc(out, func(a, b step) int { return a.Number - b.Number })
	showResultsAfterSubAgents(out)
	return out
}

// toolNamesOf lists the tools of a row.
func toolNamesOf(s *dataset.Sample) string {
	var names []string
	for _, name := range gjson.GetBytes(s.Tools, "#.function.name").Array() {
		names = append(names, name.Str)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// readRow is a row with its messages. asked has the position of each turn's reply, or -1.
type readRow struct {
	*dataset.Sample
	msgs  []message
	asked []int
}

// read returns row i with its messages.
func (c *talk) read(all foldedRows, i int) readRow {
	if r, known := all.read[i]; known {
		return r
	}
	r := readRow{Sample: withFoldMessages(all.rows[i], all.rows)}
	r.msgs = messagesOf(r.Sample, c.source)
	r.asked = replyPositions(r.Sample, r.msgs)
	if i == 0 && r.asked[0] >= 0 {
		markGiven(r.msgs[:r.asked[0]], int(r.GivenTurns))
	}
	all.read[i] = r
	return r
}

// messagesBefore returns the last messages that the agent of row i had in an earlier row.
func (c *talk) messagesBefore(all foldedRows, i int) []message {
	for j, s := range slices.Backward(all.rows[:i]) {
		if s.Agent != all.rows[i].Agent {
			break
		}
		if s.Messages != nil && len(s.Info.Turns) > 0 && !isUntrainedFold(s) {
			return c.read(all, j).msgs
		}
	}
	return nil
}

// complete adds all that is shown of turn k of row i.
func (c *talk) complete(st *step, all foldedRows, i, k int) {
	r := c.read(all, i)
	mark := -1
	if c.differs.row == int(r.Row) {
		mark = c.differs.at
	}
	c.describe(st, r.Sample, k, mark)
	c.addReply(st, r.Sample, k, r.msgs, r.asked)
	if k == 0 {
		st.SentTokens = st.Info.At
		switch {
		case r.asked[0] < 0:
			st.Sent = c.decoded(r.Sample, 0, st.Info.At)
		case i > 0 && r.Kind != dataset.KindFold && onlyMasked(all.rewrites[i-1]):
			st.Told = changed(c.messagesBefore(all, i), r.msgs[:r.asked[0]])
		default:
			st.Known, st.Told = unknown(c.messagesBefore(all, i), r.msgs[:r.asked[0]])
		}
	}
	if k == len(r.asked)-1 {
		st.AnswerBelow = r.Kind == dataset.KindTask && !st.GoesOn && recordFollows(all.rows[i:])
		c.addFold(st, all, i)
	}
}

// recordFollows reports whether a fold replaces messages right after the first row.
func recordFollows(rows []*dataset.Sample) bool {
	for _, s := range rows[1:] {
		if !isFold(s) || s.Agent != rows[0].Agent {
			break
		}
		if s.Info.Turns[0].Fold.Accepted {
			return true
		}
	}
	return false
}

// replyBegun reports whether turn k of a row continues a reply, also one of an earlier row.
func replyBegun(s *dataset.Sample, k int) bool {
	if k > 0 {
		return s.ReplyGoesOn(k - 1)
	}
	return s.Info.Volatile != nil && s.Info.Volatile.ReplyBegun
}

// addReply adds the message of turn k, and what follows it. asked has the position of each turn's reply, or -1.
func (c *talk) addReply(st *step, s *dataset.Sample, k int, msgs []message, asked []int) {
	at, next := asked[k], len(msgs)
	if k+1 < len(asked) {
		next = asked[k+1]
	}
	// The last segment of a reply stands for its whole message, unless each segment shows its own tokens.
	continues := k > 0 && asked[k-1] == at || st.Resumes
	if at >= 0 && next != at && (st.sampled == nil || !continues && msgs[at].hasCode()) {
		st.Reply = &msgs[at]
	}
	if at >= 0 && next != at && !continues && c.beginsInPrompt(msgs[at], s, st.Info) {
		st.Reply = &msgs[at]
		// The tokens repeat the text, so they are opened only for what they alone can show.
		st.ShowTokens = st.ShowTokens || c.differs.row >= 0
	}
	switch {
	case at >= 0 && next > at:
		st.Answer = msgs[at+1 : next]
	case k+1 < len(asked) && !st.GoesOn:
		st.AnswerSent = c.decoded(s, st.Info.At+st.Info.N, s.Info.Turns[k+1].At)
	}
}

// beginsInPrompt reports whether the sampled tokens lack the beginning of a reply, because a method or a task gave it.
func (c *talk) beginsInPrompt(reply message, s *dataset.Sample, t dataset.TurnInfo) bool {
	if c.tok == nil || t.N == 0 {
		return false
	}
	text := reply.Text
	if reply.Reasoning != nil {
		text = *reply.Reasoning
	}
	firstLine, _, _ := strings.Cut(strings.TrimSpace(text.Head), "\n")
	ids := s.TokenIDs[:t.At+t.N]
	return !strings.Contains(decode(c.tok, ids[t.At:]), firstLine) && strings.Contains(decode(c.tok, ids), firstLine)
}

// replyPositions is [dataset.Sample.ReplyPositions], which reads only the roles.
func replyPositions(s *dataset.Sample, msgs []message) []int {
	roles := make([]rollout.Message, len(msgs))
	for i, m := range msgs {
		roles[i].Role = rollout.Role(m.Role)
	}
	return s.ReplyPositions(roles)
}

// markGiven numbers the last n replies of a prompt.
func markGiven(prompt []message, n int) {
	for at := len(prompt) - 1; at >= 0 && n > 0; at-- {
		if prompt[at].Role == string(rollout.RoleAssistant) {
			prompt[at].Given = n
			n--
		}
	}
}

// changed returns msgs with one entry for each run of messages that before has at the same places.
func changed(before, msgs []message) (out []message) {
	for at := 0; at < len(msgs); {
		same, _ := unknown(before[min(at, len(before)):], msgs[at:])
		if same > 0 {
			out = append(out, message{AsBefore: same})
		} else {
			out = append(out, msgs[at])
		}
		at += max(1, same)
	}
	return out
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

// describe adds turn k of a row, without what was said around it.
func (c *talk) describe(st *step, s *dataset.Sample, k, mark int) {
	t := s.Info.Turns[k]
	st.Label = labelOf(s, k)
	st.Verdicts = verdicts(t)
	st.Class = (steps - 1) / 2
	st.GoesOn = s.ReplyGoesOn(k)
	if k == 0 && replyBegun(s, k) {
		st.Resumes, st.ResumesFrom = true, c.decoded(s, 0, t.At)
	}
	st.Changes, st.MoreFiles = changesOfTurn(s, k)
	// The message lacks a call that the parser could not read, so only the tokens show that mistake.
	st.ShowTokens = c.colour != colourNone && c.colour != colourValue || slices.ContainsFunc(t.Attempts, func(a dataset.AttemptInfo) bool { return a.Status != rollout.ParseOK })
	if t.N == 0 {
		return
	}
	class := paint(c.colour, s, c.most)
	st.Class = class(t.At)
	if c.tok != nil {
		st.sampled = s.TokenIDs[t.At : t.At+t.N]
	}
	if c.tok != nil && !c.onlyTexts {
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
		if s.Valid && s.Weights != nil && s.Weights[t.At] == 0 {
			st.Untrained = whyUntrained(dataset.InvalidMasked)
		}
	}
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
