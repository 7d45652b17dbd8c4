package view

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/rollout"
)

// rolloutPage is the page of a rollout.
type rolloutPage struct {
	page
	// StoredID is the id of the rollout in the files of the run RunName.
	StoredID, RunName string
	This              column
	// Beside is another rollout of the task, by default the nearest success.
	Beside *column
	// Other is set if Beside is from another run or evaluation.
	Other *otherRun
	// Part has the turns that the page shows, or with OnlyNotes the notes.
	Part      pagePart
	OnlyNotes bool
	// HasFolds says that the model has written in a fold.
	HasFolds bool
	Siblings []sibling
	Tree     rollout.TreeID
	Colour   string
	// Colours has the default first.
	Colours []string
	// Values is nil unless the colour is the value.
	Values *valueTable
	// Prev and Next are the neighbours in the list with the query Find.
	Prev, Next  neighbour
	Find, Order string
	// Phrases are those of the query.
	Phrases []string
	// Anchor is where other rollouts open.
	Anchor string
	// Decoded says that the tokens can be shown as text.
	Decoded bool
	Label   taskLabel
	Truth   string
	// Columns is nil with OnlyNotes.
	Columns *taskColumns
	// DiffTurn and DiffToken say where the two rollouts differ first.
	DiffTurn, DiffToken int
	// DiffID is the id of that place on the page.
	DiffID string
	// form is the query of the page's address.
	form url.Values
}

// column is one of the rollouts on the page.
type column struct {
	dataset.Entry
	Row   *dataset.Sample
	Steps []step
	Name  string
	// Report is the output of the tests.
	Report string
	// Changes are the files that an agent program has changed.
	Changes []changedFile
	// Crash says how an agent program has failed, and Output is what it has printed or returned.
	Crash, Output string
	// WholeErrors has the errors with their whole messages, of which the entry has excerpts.
	WholeErrors []dataset.RolloutError
	// Metrics has the last value of each metric of the environment.
	Metrics rollout.Metrics
}

// FailedTests reports whether there is test output, and the rollout has less than the full score of 1, or a hack.
func (c column) FailedTests() bool {
	if c.Report == "" {
		return false
	}
	// Other rewards, such as one for the format, can raise the sum although the tests have failed.
	return c.Reward < 1 || c.Hacked || slices.ContainsFunc(c.Row.Info.Rewards, func(r dataset.RewardInfo) bool {
		return gjson.GetBytes(r.Extra, "failed").Type == gjson.String || r.Name == "env" && r.Value != nil && *r.Value < 1
	})
}

type sibling struct {
	outcome
	ID      string
	Number  int
	Current bool
	Beside  bool
}

// rolloutAt finds a rollout by the beginning of its id.
func (s *snapshot) rolloutAt(id string) (place, error) {
	// In a training, the whole id of one rollout can be the beginning of another, which has a tag.
	found, isAmbiguous := place{at: -1}, false
	for _, p := range s.Parts {
		for i := range p.ids {
			switch full := (place{p, i}).id(); {
			case full == id:
				return place{p.showing(p.numbers[i].tree), i}, nil
			case id != "" && strings.HasPrefix(full, id):
				isAmbiguous = found.at >= 0
				found = place{p, i}
			}
		}
	}
	if isAmbiguous {
		return place{}, fmt.Errorf("more than one rollout begins with %q", id)
	}
	if found.at >= 0 {
		return place{found.part.showing(found.entry().Tree), found.at}, nil
	}
	return place{}, s.absent("rollout", id)
}

// absent says that a rollout or a tree is not in the index.
func (s *snapshot) absent(what, id string) error {
	if !s.Ready() {
		return fmt.Errorf("%s %q is not in the %d of %d shards that are indexed so far; load this page again in a moment", what, id, len(s.Parts), s.Pairs)
	}
	return fmt.Errorf("the run has no %s %q", what, id)
}

func (s *Server) rolloutPage(w http.ResponseWriter, a *asked, id string) {
	at, err := a.rolloutAt(id)
	if err != nil {
		s.refuse(w, a.Request, http.StatusNotFound, err)
		return
	}
	form := a.URL.Query()
	if form.Has("seek") {
		s.seek(w, a, at)
		return
	}
	if form.Get("show") == showNotes {
		s.notesPage(w, a, at)
		return
	}
	tree, rows, err := at.part.treeView(int(at.entry().Tree))
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	other, err := s.otherRunOf(form)
	if err != nil {
		s.refuse(w, a.Request, http.StatusNotFound, err)
		return
	}
	byID := rowsByRollout(rows)
	mine := byID[at.entry().ID]
	p := s.headOf(a, at, mine)
	p.Columns = columnsOf(a.Config, rows, mine)
	values := valuesOf(tree.Nodes)
	p.Colours = coloursOf(rows)
	if other == nil && values.measuresSteps(mine[0].Branch) {
		p.Colours = append([]string{colourValue}, p.Colours...)
	}
	p.Colour = p.Colours[max(0, slices.Index(p.Colours, form.Get("colour")))]
	beside := besideOf(at, byID, form.Get("with"))
	if other != nil || hasAgents(mine) && form.Get("with") == "" {
		beside = place{} // the other run or the agents take the room
	}
	c := &talk{why: a.WhyUntrained, tok: a.tok, colour: p.Colour, most: largest(rows), owners: ownersOf(rows), source: "../text/" + string(at.entry().ID) + "?of=", differs: tokenPlace{-1, -1}}
	c.successes = rowsOfSuccesses(at.part, rows)
	if beside.part != nil {
		c.differs, _ = firstDifference(mine, byID[beside.entry().ID])
	}
	// The ids of two tokenizers cannot be compared.
	if other != nil && other.Policy.TokenizerHash == a.Policy.TokenizerHash {
		c.differs, _ = firstDifference(mine, other.rows)
	}
	p.DiffTurn, p.DiffToken = where(mine, c.differs)
	// The links of the tables lead to diffAnchor. Without that id, the page opens at its top, with the test output
	// or the values.
	p.DiffID = strings.TrimPrefix(diffAnchor, "#")
	if p.This.FailedTests() || p.Colour == colourValue {
		p.DiffID = "difference"
	}
	c.markID = p.DiffID
	p.This.Steps = c.steps(mine)
	if beside.part != nil {
		c.source, c.markID = "../text/"+string(beside.entry().ID)+"?of=", ""
		its := byID[beside.entry().ID]
		p.Beside = &column{Entry: *beside.entry(), Row: its[0], Steps: c.steps(its), Name: "beside it"}
		if form.Get("with") == "" {
			p.Beside.Name = "nearest success"
		}
	}
	if other != nil {
		other.left = at
		other.equalTasks = ruleBetween(a.target, other.target)
		p.Other = other
		p.This.Name = a.Caption()
		p.Beside = other.column(*c)
	}
	if p.Colour == colourValue {
		texts := edgeTextsOf(a.tok, tree.Nodes, mine)
		p.Values = p.This.colourByValue(values, texts)
		if p.Beside != nil {
			p.Beside.colourByValue(values, texts)
		}
	}
	p.Siblings = siblingsOf(at, beside)
	s.search(&p, a, at)
	p.Part, err = p.pairing().items().part(form, p.room())
	s.renderPart(w, a, "rollout", p, err)
}

// headOf returns what stands above the turns or the notes of a rollout.
func (s *Server) headOf(a *asked, at place, mine []*dataset.Sample) rolloutPage {
	form := a.URL.Query()
	p := rolloutPage{
		page: s.page(a, "rollout "+string(at.entry().ID)), Tree: at.tree().ID, Decoded: a.tok != nil,
		Find: form.Get("q"), Order: form.Get("sort"), HasFolds: slices.ContainsFunc(mine, hasFoldTurns),
		Label: a.Label(at.tree()), Truth: truthOf(mine[0]), This: columnOf(at, mine), form: form,
		StoredID: string(at.part.ids[at.at]), RunName: filepath.Base(at.part.folder.dir),
	}
	return p
}

// columnOf returns a rollout without its steps.
func columnOf(at place, mine []*dataset.Sample) column {
	c := column{Entry: *at.entry(), Row: mine[0], Name: "this rollout", Changes: changesOfProgram(mine[len(mine)-1])}
	c.WholeErrors = dataset.ErrorsOf(mine)
	if v := mine[len(mine)-1].Info.Volatile; v != nil {
		c.Report = v.Report
		c.Output = v.Output
		c.Metrics = v.Metrics
		if c.Stop == rollout.StopProgramFailed {
			c.Crash = v.FailureDetail
		}
	}
	return c
}

// beginningOf shortens a ground truth or a column, which can have megabytes of tests.
func beginningOf(text string, most int) string {
	if len(text) <= most {
		return text
	}
	end := runeStart(text, most)
	return fmt.Sprintf("%s … %s KB more are in the raw rows", text[:end], count((len(text)-end+1023)/1024))
}

// room returns the bytes for the turns of one part. A table of values repeats some text of each.
func (p *rolloutPage) room() int {
	if p.Values != nil {
		return partBytes * 2 / 3
	}
	return partBytes
}

// besideOf returns the rollout that is shown beside this one: the one that the address names, or for a
// rollout without success the success with the longest common beginning. Its part is nil if there is none.
func besideOf(at place, rows map[rollout.RolloutID][]*dataset.Sample, with string) place {
	var best place
	most := -1
	own := at.entry()
	for i, e := range at.part.entries() {
		if e.Tree != own.Tree || i == at.at || e.ID == "" {
			continue
		}
		if with != "" {
			if strings.HasPrefix(string(e.ID), with) {
				return place{at.part, i}
			}
			continue
		}
		if own.Success() || !e.Success() {
			continue
		}
		if _, n := firstDifference(rows[own.ID], rows[e.ID]); n > most {
			best, most = place{at.part, i}, n
		}
	}
	return best
}

// firstDifference returns the first token of a that b does not have, and the number of tokens before it.
func firstDifference(a, b []*dataset.Sample) (at tokenPlace, before int) {
	a, b = inPageOrder(a), inPageOrder(b)
	for i := range min(len(a), len(b)) {
		n := a[i].Tokens().CommonPrefix(b[i].Tokens())
		before += n
		if n < a[i].Len() || n < b[i].Len() {
			return tokenPlace{int(a[i].Row), n}, before
		}
	}
	return tokenPlace{-1, -1}, before
}

// where returns the number of the turn that sampled a token, and that of the token in its reply, both from 1.
// The turn is 0 if no turn did.
func where(rows []*dataset.Sample, p tokenPlace) (turn, token int) {
	for i, s := range rows {
		for _, t := range s.Info.Turns {
			if i == p.row && p.at >= t.At && p.at < t.At+t.N {
				return turnNumbers(rows)[turnPlace{t.Node, t.Turn}], p.at - t.At + 1
			}
		}
	}
	return 0, 0
}

// FoundTurn returns the number of the first turn that the query is about, or 0.
func (c column) FoundTurn() int {
	if at := slices.IndexFunc(c.Steps, func(st step) bool { return st.FoundFirst }); at >= 0 {
		return c.Steps[at].Number
	}
	return 0
}

func (p *rolloutPage) pairing() pairing {
	pairs := pairing{this: p.This.Steps, ended: "ended before"}
	if p.Beside != nil {
		pairs.beside, pairs.two = p.Beside.Steps, true
	}
	if !p.Decoded {
		pairs.diffID, pairs.diffTurn = p.DiffID, p.DiffTurn
	}
	return pairs
}

// siblingsOf lists the rollouts of the task.
func siblingsOf(at, beside place) (all []sibling) {
	own := at.entry()
	for i, e := range at.part.entries() {
		if e.Tree == own.Tree && e.ID != "" && e.Probe == own.Probe {
			all = append(all, sibling{mark(*e), string(e.ID), len(all) + 1, i == at.at, beside.part != nil && i == beside.at})
		}
	}
	return all
}

// To returns the address of a rollout, with the state of this page. More pairs replace values of it.
func (p rolloutPage) To(id any, pairs ...string) string {
	v := url.Values{}
	// Another colour or the notes of the same rollout keep what the reader has chosen, also if this page does not use it.
	for _, key := range []string{"with", "in", "colour"} {
		if p.form.Get(key) != "" && fmt.Sprint(id) == string(p.This.ID) {
			v.Set(key, p.form.Get(key))
		}
	}
	if p.Colour != p.Colours[0] {
		v.Set("colour", p.Colour)
	}
	if p.OnlyNotes {
		v.Set("show", showNotes)
	}
	if p.Find != "" {
		v.Set("q", p.Find)
	}
	if p.Order != "" {
		v.Set("sort", p.Order)
	}
	if p.Other != nil {
		v.Set("in", p.Other.R)
		v.Set("with", string(p.Beside.ID))
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		v.Set(pairs[i], pairs[i+1])
		if pairs[i+1] == "" {
			v.Del(pairs[i])
		}
	}
	if len(v) == 0 {
		return fmt.Sprint(id) + p.Anchor
	}
	return fmt.Sprint(id) + "?" + v.Encode() + p.Anchor
}

// InColour returns the address of the same turns in another colour.
func (p rolloutPage) InColour(colour string) string {
	if p.Part.From > p.Part.First {
		p.Anchor = "" // it could lead to another part
	}
	return p.To(p.This.ID, "colour", colour, "from", p.Part.Start())
}

// Showing returns the address of the rollout with a value of `show`.
func (p rolloutPage) Showing(what string) string {
	p.Anchor = ""
	return p.To(p.This.ID, "show", what)
}

// plainJSON writes JSON, and a string without its quotes and escapes.
func plainJSON(raw json.RawMessage) string {
	if v := gjson.ParseBytes(raw); v.Type == gjson.String {
		return visible(v.Str)
	}
	return visible(string(raw))
}

// raw sends the rows of a rollout as JSON, as focus inspect --json prints them.
func (s *Server) raw(w http.ResponseWriter, a *asked, id string) {
	at, err := a.rolloutAt(id)
	if err != nil {
		s.refuse(w, a.Request, http.StatusNotFound, err)
		return
	}
	rows, err := at.storedRows()
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="rollout.json"`)
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(rows) // the browser may have gone
}
