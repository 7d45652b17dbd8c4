package dataset

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/renameio/v2"
	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// Every picture of these tests has the same size, and so the same ids.
var (
	pictureMark = []rollout.TokenID{900, 901, 902}
	pictureIDs  = []rollout.TokenID{900, 901, 901, 901, 902}
)

// colour returns a picture of 4×3 pixels. Its bytes are stored, because those of Go's encoder can change.
func colour(t testing.TB, name string) rollout.Picture {
	data, err := os.ReadFile(filepath.Join("testdata", "pictures", name+".png"))
	require.NoError(t, err)
	p, err := picture.New(data)
	require.NoError(t, err)
	return p
}

// showing returns a tree of two rollouts. They share a turn about the first picture, and then get one of the others:
// from a tool, or from the user.
func showing(name string, first, left, right rollout.Picture) Tree {
	shared := sampled(rollout.NewTokens(10, 11).AppendPicture(first, pictureMark, pictureIDs).Append(12), ids(100, 3)...)
	question := rollout.User("Süß: ").WithPicture(first).WithContentOf(rollout.User("what is this?"))
	start := rollout.NewState(task("t"), []rollout.Message{question}, nil, nil).WithMessages(rollout.Assistant("x")).WithTurn(shared)
	g := branched(name)
	g.Nodes[1].State = start
	for i, p := range []rollout.Picture{left, right} {
		turn := done(sampled(after(shared, 50).AppendPicture(p, pictureMark, pictureIDs).Append(51), ids(200, 2)...), float64(1-i))
		turn.Covers = 4
		answer := rollout.Message{Role: []rollout.Role{rollout.RoleTool, rollout.RoleUser}[i]}.WithPicture(p)
		g.Nodes[2+i].State = start.WithMessages(answer, rollout.Assistant("y")).WithTurn(turn)
	}
	return g
}

func withPictures(t testing.TB, name string) Tree {
	return showing(name, colour(t, "red"), colour(t, "green"), colour(t, "blue"))
}

func sameBytes(t *testing.T, want, got rollout.Picture) {
	t.Helper()
	a, err := want.Bytes()
	require.NoError(t, err)
	b, err := got.Bytes()
	require.NoError(t, err)
	require.Equal(t, a, b)
}

func TestPicturesComeBackWithTheirBytes(t *testing.T) {
	red, blue := colour(t, "red"), colour(t, "blue")
	g, dir := withPictures(t, "a"), t.TempDir()
	write(t, config(t, dir), g)
	proved(t, dir)
	samples, nodes := readRun(t, dir)
	require.Equal(t, []PictureSpan{{red.SHA256, 2, 5, 4, 3}, {blue.SHA256, 12, 5, 4, 3}}, samples[1].Pictures)
	require.Equal(t, []PictureSpan{{blue.SHA256, 1, 5, 4, 3}}, nodes[3].Pictures)

	last, built := edgeOf(g, 3)[0], build(t, g).Samples[1]
	require.Equal(t, last.Context.Unexpanded(), built.Tokens().Unexpanded())
	for _, s := range []*Sample{samples[1], built} {
		require.True(t, last.Context.Equal(s.Tokens()))
		sameBytes(t, blue, s.Tokens().Pictures(0)[1].Picture)
		sum := last.Prefix().Sum()
		require.Equal(t, hex.EncodeToString(sum[:prefixBytes]), s.Info.Turns[1].Prefix)
		list, err := s.Conversation()
		require.NoError(t, err)
		require.Equal(t, "Süß: <>what is this?", list[0].TextWith("<>"))
		sameBytes(t, red, list[0].Pictures[0].Picture)
	}
}

// A chat API has pictures only in its messages, a fold only in its ids, and an open node is in no row.
func TestPicturesAreStoredWhereverTheyAreNamed(t *testing.T) {
	red := colour(t, "red")
	seen := sampled(rollout.NewTokens(10).AppendPicture(red, pictureMark, pictureIDs), 100)
	asked := rollout.NewState(task("t"), []rollout.Message{rollout.User("").WithPicture(red), rollout.Assistant("x")}, nil, nil)
	for name, c := range map[string]struct {
		state   rollout.State
		columns []int
	}{
		"in messages":     {asked.WithTurn(done(sampled(rollout.NewTokens(10), 100), 1)), []int{0}},
		"in ids":          {state(seen).Ended(rollout.StopAnswered, nil), []int{1}},
		"in an open node": {state(seen), nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, config(t, dir), chains("a", c.state))
			sameBytes(t, red, picture.NewStore(dir).Attach(red))
			samples, _ := readRun(t, dir)
			var columns []int
			for _, s := range samples {
				columns = append(columns, len(s.Pictures))
				sameBytes(t, red, s.AllPictures()[0])
			}
			require.Equal(t, c.columns, columns)
		})
	}
}

func TestDigestTellsPicturesOfOneSizeApart(t *testing.T) {
	rows := build(t, withPictures(t, "a"))
	sum := func() string {
		d := digest{format: FormatVersion}
		defer d.rows.Close()
		require.NoError(t, d.addSample(rows.Samples[0]))
		d.addNode(rows.Nodes[1])
		text, err := d.hex()
		require.NoError(t, err)
		return text
	}
	for _, spans := range [][]PictureSpan{rows.Samples[0].Pictures, rows.Nodes[1].Pictures} {
		before := sum()
		spans[0].SHA256 = colour(t, "blue").SHA256
		require.NotEqual(t, before, sum())
	}
}

func TestWrongPicturesAreRefused(t *testing.T) {
	blue := colour(t, "blue").SHA256
	for name, c := range map[string]struct {
		damage func(Rows)
		want   string
	}{
		"another picture than the model saw": {func(r Rows) { r.Samples[0].Pictures[1].SHA256, r.Nodes[2].Pictures[0].SHA256 = blue, blue }, "was sampled after tokens with the hash"},
		"no picture":                         {func(r Rows) { r.Samples[0].Pictures = r.Samples[0].Pictures[:1] }, "was sampled after tokens with the hash"},
		"another picture in a shared edge":   {func(r Rows) { r.Nodes[1].Pictures[0].SHA256 = blue }, "differ from those of the edges"},
		"a sampled id":                       {func(r Rows) { r.Samples[0].Pictures[0].Length = 7 }, "the id at 8 is sampled"},
		"beyond the row":                     {func(r Rows) { r.Samples[0].Pictures[1].Length = 99 }, "[12, 111)"},
		"beyond the edge":                    {func(r Rows) { r.Nodes[2].Pictures[0].Length = 99 }, "node 2: picture 0"},
		"an overlap":                         {func(r Rows) { r.Samples[0].Pictures[1].Start = 6 }, "[6, 11)"},
		"a path for a hash":                  {func(r Rows) { r.Samples[0].Pictures[0].SHA256 = "../run.json" }, `the hash "../run.json"`},
		"a path in a message":                {func(r Rows) { r.Samples[0].Messages = []byte(`[{"pictures":[{"sha256":".."}]}]`) }, "a picture of message 0"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			w, err := Create(config(t, dir))
			require.NoError(t, err)
			rows := build(t, withPictures(t, "a"))
			c.damage(rows)
			err = w.Write(rows)
			require.ErrorAs(t, err, new(*RefusedError))
			require.ErrorContains(t, err, c.want)
			require.NoError(t, w.Close())
		})
	}
}

func TestACutPictureMakesNoRow(t *testing.T) {
	cut := rollout.NewTokens(10).AppendPicture(colour(t, "red"), pictureMark, pictureIDs).Truncate(4).Append(11, 12, 13)
	_, err := Build(chains("a", state(done(sampled(cut, 100), 1))))
	require.ErrorIs(t, err, ErrPicture)
}

// The second prompt has the ids of the first turn, but another picture.
func TestAnotherPictureBeginsAnotherRow(t *testing.T) {
	one := sampled(rollout.NewTokens(10).AppendPicture(colour(t, "red"), pictureMark, pictureIDs), 100)
	two := done(sampled(rollout.NewTokens(10).AppendPicture(colour(t, "blue"), pictureMark, pictureIDs).Append(100, 50), 200), 1)
	dir := t.TempDir()
	write(t, config(t, dir), chains("a", state(one, two)))
	require.Equal(t, 2, proved(t, dir).Samples)
}

func TestNoRowNamesAPictureThatTheRunLacks(t *testing.T) {
	red := colour(t, "red")
	red.File = nil
	w, err := Create(config(t, t.TempDir()))
	require.NoError(t, err)
	require.ErrorContains(t, w.Write(build(t, showing("a", red, red, red))), "came without its bytes")
	require.Error(t, w.Close())
	require.NoError(t, w.Abort())
}

func TestVerifyReadsEachPicture(t *testing.T) {
	dir := t.TempDir()
	write(t, config(t, dir), withPictures(t, "a"), withPictures(t, "b"))
	require.Equal(t, 3, proved(t, dir).Pictures)
	red, green := "pictures/"+colour(t, "red").SHA256, "pictures/"+colour(t, "green").SHA256
	require.NoError(t, os.Rename(filepath.Join(dir, red), filepath.Join(dir, green)))
	details := map[string]string{}
	for _, p := range mustVerify(t, dir).Problems {
		details[p.File] += p.String()
	}
	require.Len(t, details, 2)
	const remedy = ": copy the run again with its folder pictures/, or build a new run from it with `focus run JOB --reuse RUN`"
	require.Equal(t, red+": a training sequence names this image, but the file is missing"+remedy, details[red])
	require.Equal(t, green+": the file is damaged, because its name is not its SHA-256"+remedy, details[green])
}

func TestResumeDeletesOnlyUnfinishedPictures(t *testing.T) {
	cfg := config(t, t.TempDir())
	write(t, cfg, withPictures(t, "a"))
	folder := filepath.Join(cfg.Dir, picture.Folder)
	unfinished, err := renameio.NewPendingFile(filepath.Join(folder, strings.Repeat("b", 64)), renameio.WithTempDir(folder))
	require.NoError(t, err)
	require.NoError(t, unfinished.Close())
	onlyInLog := filepath.Join(folder, strings.Repeat("a", 64))
	require.NoError(t, os.WriteFile(onlyInLog, nil, 0o600))

	w, err := Resume(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Write(build(t, withPictures(t, "b"))))
	require.NoError(t, w.Close())
	require.NoFileExists(t, unfinished.Name())
	require.FileExists(t, onlyInLog)
	proved(t, cfg.Dir)
}

func TestInspectionHasANoteForEachPicture(t *testing.T) {
	rows := build(t, withPictures(t, "a")).Samples[:1]
	red := "[image " + colour(t, "red").SHA256[:12] + ", 4×3]"
	green := "[image " + colour(t, "green").SHA256[:12] + ", 4×3]"
	var tokens, messages strings.Builder
	decode := func(ids []rollout.TokenID) string { return fmt.Sprint(ids) }
	require.NoError(t, Inspection{Decode: decode}.WriteText(&tokens, rows))
	require.Contains(t, tokens.String(), "| [10 11]"+red+"[12]\n")
	require.Contains(t, tokens.String(), "| [50]"+green+"[51]\n")
	require.Contains(t, tokens.String(), ", 10 in images\n")
	require.NoError(t, Inspection{}.WriteText(&messages, rows))
	require.Contains(t, messages.String(), "| Süß: "+red+"what is this?\n")
}
