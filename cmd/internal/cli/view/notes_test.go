package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

func TestNotesAreThoseOfTheEpisode(t *testing.T) {
	const bad = "<script>alert(1)</script>\x1b[2J\u202e"
	folds := []viewtest.Fold{
		{Notes: "PIN 12 in box A"}, {Notes: "no idea " + bad, Issue: "<b>wrong</b>"}, {Notes: "PIN 12 in box A"}, {Notes: "PIN 34 in box A " + bad},
	}
	r := viewtest.ManyFolds(len(folds), func(_, i int) viewtest.Fold { return folds[i-1] })
	s, path, _ := failedRollout(t, r)
	run := whole(t, s, 0)
	rows, err := place{run.Parts[0], 1}.rows()
	require.NoError(t, err)
	want := []Note{
		{Number: 1, Turn: 2, Text: folds[0].Notes},
		{Number: 2, Turn: 4, Text: folds[1].Notes, Rejected: true, Issue: "<b>wrong</b>", Since: 1, sinceText: folds[0].Notes},
		{Number: 3, Turn: 6, Text: folds[2].Notes, Since: 1, sinceText: folds[0].Notes},
		{Number: 4, Turn: 8, Text: folds[3].Notes, Since: 3, sinceText: folds[2].Notes},
	}
	notesOf := func(rows []*dataset.Sample, tok Tokenizer) []Note {
		notes, err := NotesOf(rows, PlainDecoder(tok))
		require.NoError(t, err)
		return notes
	}
	require.Equal(t, want, notesOf(rows, viewtest.Letters{}))
	for e, err := range run.Parts[0].folder.rows.Load().Episodes() {
		require.NoError(t, err)
		require.Equal(t, []string{want[0].Text, want[2].Text, want[3].Text}, e.Notes)
	}
	require.True(t, notesOf(rows, nil)[1].Unknown, "rejected notes are stored only as tokens")

	rows[len(rows)-1].Info.Volatile.Outline = nil
	require.Equal(t, want, notesOf(rows, viewtest.Letters{}), "a run before 0.6.0 has no outline")

	page := smallPage(t, s, path+"?show=notes")
	for _, text := range []string{
		"rejected: &lt;b&gt;wrong", "the same words as in notes 1", "2 words added and 1 dropped since notes 3",
		"PIN <del>12</del> <ins>34</ins> in box A <ins>&lt;script&gt;alert(1)&lt;/script&gt;␛[2J&lt;U&#43;202E&gt;</ins>",
	} {
		require.Contains(t, page, text)
	}
	require.NotContains(t, page, "<script>alert")
	require.NotContains(t, page, "\x1b")
}

func TestAFoldKeepsOneOfItsReplies(t *testing.T) {
	reply := func(turn int, version int32, text string) foldReply {
		return foldReply{Turn: turn, Text: text, fold: foldID{version: version}, accepted: true}
	}
	replies := []foldReply{reply(1, 0, "draft"), reply(2, 0, "same"), reply(3, 0, "same"), reply(4, 1, "same"), reply(5, 1, "verdict")}
	require.Equal(t, []Note{{Turn: 3, Text: "same"}, {Text: "in no row"}, {Turn: 4, Text: "same"}}, placeNotes([]string{"same", "in no row", "same"}, replies))
}
