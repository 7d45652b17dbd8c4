package taskfile

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset/taskfile/internal/picturesource"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

const pictureFolder = "testdata/pictures"

var pictureFiles = map[string]string{"red": "red.png", "blue": "blue.png", "green": "green.jpg"}

func pictureFile(t *testing.T, colour string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(pictureFolder, pictureFiles[colour]))
	require.NoError(t, err)
	return data
}

// withPictures replaces $red by a data URL, and %red by bare base64.
func withPictures(t *testing.T, text string) string {
	for colour := range pictureFiles {
		encoded := base64.StdEncoding.EncodeToString(pictureFile(t, colour))
		text = strings.NewReplacer("$"+colour, "data:image/png;base64,"+encoded, "%"+colour, encoded).Replace(text)
	}
	return text
}

// seen returns the messages with [red] for the picture that has the bytes of that file.
func seen(t *testing.T, messages []rollout.Message) string {
	t.Helper()
	colours := map[string]string{}
	for colour := range pictureFiles {
		colours[fmt.Sprintf("%x", sha256.Sum256(pictureFile(t, colour)))] = "[" + colour + "]"
	}
	var all []string
	for _, m := range messages {
		content := ""
		for text, p := range m.Parts() {
			if p != nil {
				text = colours[p.SHA256]
			}
			content += text
		}
		all = append(all, content)
	}
	return strings.Join(all, "|")
}

func openedFile(t *testing.T, name string, c Config) *Set {
	t.Helper()
	c.Paths = []string{filepath.Join(pictureFolder, name)}
	set, err := Open(t.Context(), c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, set.Close()) })
	return set
}

func TestPicturesInFilesThatDatasetsWrote(t *testing.T) {
	for name, note := range map[string]string{
		"geometry3k.parquet": "", "geometry3k.arrow": "", "geometry3k.csv": "", "verl.parquet": "", "trl.parquet": "",
		"mmmu.parquet": "only those images", "paths.parquet": "images in figures;", "raw.parquet": "images in extra.shots;",
	} {
		t.Run(name, func(t *testing.T) {
			set := openedFile(t, name, Config{})
			for i, want := range []string{"[red]Find x.", "Is [blue] like [green]?"} {
				task, err := set.Task(i)
				require.NoError(t, err)
				assert.Equal(t, want, seen(t, task.Messages))
				assert.Less(t, len(task.Meta), 400, "%s", task.Meta)
				assert.NotContains(t, string(task.Meta), "base64")
			}
			assert.Equal(t, []int{0, 1}, set.RowsWithPictures())
			requireNote(t, set, note)
		})
	}
}

func requireNote(t *testing.T, set *Set, want string) {
	t.Helper()
	if want == "" {
		require.Empty(t, set.Notes())
		return
	}
	require.Len(t, set.Notes(), 1)
	require.Contains(t, set.Notes()[0], want)
}

func naming(columns string) Config {
	return Config{Columns: Columns{Pictures: columns}}
}

func TestWhichPicturesTheModelSees(t *testing.T) {
	parts := func(list string) string { return `{"messages": [{"role": "user", "content": [` + list + `]}]` }
	const q = `{"type": "text", "text": "q"}`
	templated := func(text string) Config { return Config{Columns: Columns{Prompt: text}} }
	for _, c := range []struct {
		name, row  string
		config     Config
		want, note string
	}{
		{"OpenAI", parts(q+`, {"type": "image_url", "image_url": {"url": "$red", "detail": "low"}}, {"type": "image_url", "image_url": "$blue"}`) + "}", Config{}, "q[red][blue]", ""},
		{"Responses", parts(`{"type": "input_image", "image_url": "data:image;base64,%red"}, `+q) + "}", Config{}, "[red]q", ""},
		{"Anthropic", parts(`{"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "%red"}}, `+q) + "}", Config{}, "[red]q", ""},
		{"Qwen", parts(`{"type": "image", "image": "red.png"}, `+q) + "}", Config{}, "[red]q", ""},
		{"Ollama", `{"messages": [{"role": "user", "content": "q", "images": ["%red"]}]}`, Config{}, "[red]q", ""},
		{"a part and its copy in a column", parts(`{"type": "image", "image": "$red"}, `+q) + `, "images": ["%red"]}`, Config{}, "[red]q", ""},
		{"a part and another picture", parts(`{"type": "image", "image": "$red"}, `+q) + `, "depth": "$blue"}`, Config{}, "[red]q", "not see the images in depth"},
		{"without marks", `{"prompt": [{"role": "system", "content": "s"}, {"role": "user", "content": "q"}, {"role": "user", "content": "r"}], "images": ["$blue", "red.png"]}`, Config{}, "s|[blue][red]q|r", ""},
		{"marks in two messages", `{"prompt": [{"role": "system", "content": "s<image>"}, {"role": "user", "content": "é<image>"}], "images": [{"image": "$blue"}, {"image": "$red"}]}`, Config{}, "s[blue]|é[red]", ""},
		{"any column", `{"prompt": "q", "x": "%green"}`, Config{}, "[green]q", "tasks.columns.pictures: x confirms"},
		{"a file that is there", `{"prompt": "q", "file_name": "red.png"}`, Config{}, "[red]q", "tasks.columns.pictures: file_name confirms"},
		{"a file that is not there", `{"prompt": "q", "file": "logo.png"}`, Config{}, "q", "does not see file as an image; tasks.columns.pictures: file shows it, and tasks.columns.pictures: none confirms this"},
		{"a list of files", `{"prompt": "q", "files": [{"path": "logo.png", "bytes": 7}]}`, Config{}, "q", ""},
		{"a code task names a file", `{"prompt": "Open red.png", "file": "red.png", "figure": "red.png"}`, Config{Terminal: true}, "Open red.png", ""},
		{"a code task has a file", `{"prompt": "q", "files": {"logo.png": "%red"}}`, Config{Terminal: true}, "q", ""},
		{"a container", `{"prompt": "q", "image": "python:3.12"}`, Config{}, "q", ""},
		{"SVG as source code", `{"prompt": "Fix <image>", "x": "<svg></svg>"}`, Config{}, "Fix <image>", "has a mark"},
		{"the truth", `{"prompt": "q", "label": "$red"}`, Config{}, "q", ""},
		{"the solution", `{"prompt": "q", "image": "$red", "solution_image": "$blue"}`, Config{}, "[red]q", "may tell the answer"},
		{"one picture in two columns", `{"prompt": "q", "extra": {"zoom": "red.png"}, "image": "$red"}`, Config{}, "[red]q", ""},
		{"the name beside the bytes", `{"prompt": "q", "image": "images/1.jpg", "decoded_image": "$red"}`, Config{}, "[red]q", "images in decoded_image"},
		{"verl shows only images", `{"prompt": "<image>q", "depth": "$blue", "images": ["$red"]}`, Config{}, "[red]q", "not see the images in depth"},
		{"a series", `{"prompt": "q", "image10": "$blue", "image2": "$red", "image1": "$red"}`, Config{}, "[red][red][blue]q", "numbered columns"},
		{"numbers in a list", `{"prompt": "<image2>q<image1>", "images": ["$red", "$blue"]}`, Config{}, "[blue]q[red]", ""},
		{"numbers from 0", `{"prompt": "<image_1>q<image_0>", "images": ["$red", "$blue"]}`, Config{}, "[blue]q[red]", ""},
		{"numbers in options", `{"question": "q", "options": "['<image 2>', '<image 1>']", "answer": "A", "image_1": "$red", "image_2": "$blue"}`, Config{Choices: "options"}, "q\nA. [blue]\nB. [red]", ""},
		{"pictures as options", `{"question": "q", "options": ["$red", "$blue"], "answer": "A"}`, Config{Choices: "options"}, "q\nA. [red]\nB. [blue]", ""},
		{"a picture as the question", `{"question": {"bytes": "$red", "path": null}}`, Config{}, "[red]", ""},
		{"named columns", `{"prompt": "q", "left": "$red", "right": "blue.png", "mask": "$green"}`, naming("right, left"), "[blue][red]q", ""},
		{"no column", `{"prompt": "q", "image": "$red"}`, naming("none"), "q", ""},
		{"a template", `{"q": "q", "a": "$red", "image": "blue.png", "file": "green.jpg"}`, templated("{a}{q}{image}"), "[red]q[blue]", "not see the images in file"},
		{"a name in a template", `{"file": "green.jpg"}`, templated("Open {file}"), "Open green.jpg", "does not see file as an image"},
		{"the environment writes the prompt", `{"prompt": [], "image": "$red"}`, Config{}, "", ""},
		{"a reply that is cut off", `{"messages": [{"role": "user", "content": "q"}, {"role": "assistant", "content": [{"type": "image", "image": "$red"}]}]}`, Config{Prefill: new(false)}, "q", ""},
		{"ignored parts", parts(`{"type": "image"}, `+q) + `, "image": "$red"}`, Config{IgnoreMedia: true}, "q", ""},
		{"a list in CSV", "prompt,images\n<image>q<image>,\"['red.png', 'blue.png']\"\n", Config{}, "[red]q[blue]", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.config.PictureFolder = pictureFolder
			set := opened(t, withPictures(t, c.row), c.config)
			task, err := set.Task(0)
			require.NoError(t, err)
			assert.Equal(t, c.want, seen(t, task.Messages))
			requireNote(t, set, c.note)
		})
	}
}

func TestBadPictureNamesItsRow(t *testing.T) {
	// The head of a GIF of 65,535×65,535 pixels, without any of them.
	huge := base64.StdEncoding.EncodeToString([]byte("GIF89a\xff\xff\xff\xff\x00\x00\x00........"))
	for _, c := range []struct{ name, row, want string }{
		{"a mark too many", `{"prompt": "<image><image>", "x": "$red"}`, "in the prompt is 2, and the number of images in x is 1"},
		{"a picture too many", `{"prompt": "<image>", "images": ["$red", "$red"]}`, "in the prompt is 1, and the number of images in images is 2"},
		{"a mark without a picture", `{"prompt": "<image>", "images": []}`, "the row has no image"},
		{"a part without a picture", `{"prompt": [{"role": "user", "content": [{"type": "image"}]}]}`, "the row has no image"},
		{"a number without a picture", `{"prompt": "<image 2>", "image_1": "$red"}`, "the mark <image 2>"},
		{"a picture without a number", `{"prompt": "<image 1>", "images": ["$red", "$blue"]}`, "images in images is 2"},
		{"a missing file", `{"prompt": "q", "screenshot": "gone.png"}`, "screenshot: there is no file"},
		{"a missing file where others are", `{"prompt": "q", "x": "gone"}`, "x: there is no file"},
		{"a missing file at a mark", `{"prompt": "<image>", "file": "gone.png"}`, "file: there is no file"},
		{"an address", `{"prompt": "q", "image_url": "http://127.0.0.1:1/a"}`, "tasks.download_pictures: true"},
		{"SVG", `{"prompt": "q", "y": "data:image/svg+xml;base64,PHN2Zz48L3N2Zz4="}`, "in SVG"},
		{"too many pixels", `{"prompt": "q", "y": "` + huge + `"}`, "65535×65535 pixels"},
		{"too many pictures", `{"prompt": "q", "images": [` + strings.Repeat(`"gone.png", `, 500) + `"gone.png"]}`, "more than 500"},
		{"two columns", `{"prompt": "q", "image": "$red", "depth": "$blue"}`, "different images in image, depth: name the columns"},
		{"question or answer", `{"prompt": "q", "target_image": "$red"}`, "to the question or to the answer"},
		{"video", `{"prompt": "q", "image": "$red", "video": "a.mp4"}`, "video has video"},
		{"only hashes", `{"prompt": [{"role": "user", "content": "q", "pictures": [{"sha256": "ab"}]}]}`, "only the hashes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := opened(t, withPictures(t, c.row+"\n"+`{"prompt": "good", "x": "red.png"}`), Config{PictureFolder: pictureFolder})
			_, err := set.Task(0)
			bad := new(RowError)
			require.ErrorAs(t, err, &bad)
			assert.True(t, strings.HasSuffix(bad.Origin, ":1"), bad.Origin)
			assert.ErrorContains(t, err, c.want)
			_, err = set.Task(1)
			assert.NoError(t, err)
		})
	}
}

func TestOnlyARelativePathBeginsAtTheTaskFile(t *testing.T) {
	for path, want := range map[string]string{
		"gone.png":                             "correct the path, which begins at the folder of the task file unless tasks.picture_folder names another$",
		filepath.Join(t.TempDir(), "gone.png"): "correct the path$",
	} {
		_, err := opened(t, fmt.Sprintf(`{"prompt": "q", "image": %q}`, path), Config{PictureFolder: pictureFolder}).Task(0)
		assert.Regexp(t, want, err)
	}
}

func TestDamagedBytesAreNoRowWithoutAPicture(t *testing.T) {
	set := openedFile(t, "damaged.parquet", Config{})
	for i, want := range []string{"", "cut or damaged", "not a picture", "is empty", "in SVG", ""} {
		_, err := set.Task(i)
		if want == "" {
			assert.NoError(t, err, "row %d", i+1)
			continue
		}
		assert.ErrorContains(t, err, fmt.Sprintf("row %d: screen: ", i+1))
		assert.ErrorContains(t, err, want)
	}
}

func firstTask(t *testing.T, set *Set) rollout.Task {
	t.Helper()
	task, err := set.Task(0)
	require.NoError(t, err)
	return task
}

func TestIDsCoverPictures(t *testing.T) {
	folder := t.TempDir()
	ids := map[rollout.TaskID]bool{}
	for _, colour := range []string{"red", "blue"} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, "a.png"), pictureFile(t, colour), 0o600))
		for _, value := range []string{"a.png", "$" + colour} {
			ids[firstTask(t, opened(t, withPictures(t, `{"prompt": "q", "image": "`+value+`"}`), Config{PictureFolder: folder})).ID] = true
		}
	}
	assert.Len(t, ids, 4)

	task := firstTask(t, openedFile(t, "geometry3k.parquet", Config{}))
	assert.Equal(t, task.ID, firstTask(t, openedFile(t, "geometry3k.arrow", Config{})).ID)
	again := firstTask(t, opened(t, string(task.Row), Config{}))
	assert.Equal(t, task.ID, again.ID)
	assert.Equal(t, "[red]Find x.", seen(t, again.Messages))
}

// The id is the one that this row had before tasks had pictures.
func TestIgnoreMediaKeepsItsIDs(t *testing.T) {
	task := firstTask(t, openedFile(t, "geometry3k.parquet", Config{IgnoreMedia: true}))
	assert.EqualValues(t, "7c61280c7e5659e2", task.ID)
	assert.Equal(t, []rollout.Message{rollout.User("<image>Find x.")}, task.Messages)

	const row = `{"prompt": "q", "image": "red.png"}`
	assert.NotEqual(t, opened(t, row, Config{}).Fingerprint(), opened(t, row, Config{IgnoreMedia: true}).Fingerprint())
}

func TestOnlyCodeOfUsersGetsTheBytes(t *testing.T) {
	large := "data:image/png;base64," + base64.StdEncoding.EncodeToString(append(pictureFile(t, "blue"), make([]byte, longestPictureAsTruth)...))
	task := firstTask(t, opened(t, withPictures(t, `{"prompt": "q", "image": "$red", "answer": "`+large+`"}`), Config{}))
	assert.Equal(t, fmt.Sprintf(`{"image":"sha256:%x"}`, sha256.Sum256(pictureFile(t, "red"))), string(task.Meta))
	assert.Regexp(t, `^"sha256:\w{64}"$`, string(task.Truth))
	assert.Equal(t, withPictures(t, `{"image":"$red"}`), string(task.OriginalMeta()))
	assert.Equal(t, `"`+large+`"`, string(task.OriginalTruth()))
	assert.Contains(t, string(task.Row), withPictures(t, "$red"))
}

func TestSolvedConversationHasThePicturesOfItsPrompt(t *testing.T) {
	const zoom = `{"role": "assistant", "content": "zoom"}, {"role": "user", "content": [{"type": "image", "image": "$blue"}]}`
	for solved, want := range map[string]string{
		`{"role": "user", "content": "q<image>"}, ` + zoom: "q[red]|zoom|[blue]",
		zoom: "zoom|[blue]",
	} {
		task := firstTask(t, opened(t, withPictures(t, `{"prompt": "q<image>", "image": "$red", "solved": [`+solved+`]}`), Config{Solved: "solved"}))
		assert.Equal(t, "q[red]", seen(t, task.Messages))
		assert.Equal(t, want, seen(t, task.Solved.Messages))
	}
}

func TestRowOfKeepsPictures(t *testing.T) {
	task := firstTask(t, openedFile(t, "mmmu.parquet", Config{}))
	row, err := RowOf(rollout.Task{ID: "t", Messages: task.Messages})
	require.NoError(t, err)
	assert.Equal(t, "[red]Find x.", seen(t, firstTask(t, opened(t, string(row), Config{})).Messages))
}

func TestTheStartLooksAtFewLargePictures(t *testing.T) {
	head := base64.StdEncoding.EncodeToString([]byte("GIF89a\x00\x08\x00\x08\x00\x00\x00........")) // 2048×2048
	assert.Equal(t, 4, opened(t, strings.Repeat(`{"prompt": "q", "image": "`+head+`"}`+"\n", 9), Config{}).FirstRows())

	late := base64.StdEncoding.EncodeToString(picturetest.PNG(t, 1, 1, 1))
	set := opened(t, strings.Repeat(`{"prompt": "q"}`+"\n", surveyRows+5)+`{"prompt": "q", "x": "data:image/png;base64,`+late+`"}`, Config{})
	assert.Equal(t, surveyRows, set.FirstRows())
	assert.Equal(t, []int{surveyRows + 5}, set.RowsWithPictures())
}

// site answers downloads without a network.
type site http.HandlerFunc

func (s site) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

func TestDownloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := map[string]int{}
		var rows string
		for _, name := range []string{"busy", "gone", "page", "down", "silent"} {
			rows += `{"prompt": "q", "image": "http://127.0.0.1:1/` + name + `"}` + "\n"
		}
		set := opened(t, rows, Config{DownloadPictures: true})
		set.client = &http.Client{Transport: site(func(w http.ResponseWriter, r *http.Request) {
			asked[r.URL.Path]++
			switch {
			case r.URL.Path == "/busy" && asked["/busy"] > 1:
				_, _ = w.Write(pictureFile(t, "red"))
			case r.URL.Path == "/gone":
				w.WriteHeader(http.StatusNotFound)
			case r.URL.Path == "/page":
				_, _ = w.Write([]byte("<html>"))
			case r.URL.Path == "/silent":
				<-r.Context().Done()
			default:
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})}
		assert.Equal(t, "[red]q", seen(t, firstTask(t, set).Messages))
		assert.True(t, set.HasOutsidePictures())
		for row, isBad := range map[int]bool{1: true, 2: true, 3: false, 4: false} {
			_, err := set.Task(row)
			if isBad {
				assert.ErrorAs(t, err, new(*RowError))
				continue
			}
			assert.ErrorIs(t, err, picturesource.ErrUnavailable)
			assert.NotErrorAs(t, err, new(*RowError))
		}
	})
}

func TestThePicturesOfATaskAreDownloadedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := opened(t, `{"prompt": "q", "images": ["http://127.0.0.1:1/red", "http://127.0.0.1:1/blue"]}`, Config{DownloadPictures: true})
		blueAsked := make(chan struct{})
		set.client = &http.Client{Transport: site(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/blue" {
				close(blueAsked)
			}
			<-blueAsked
			_, _ = w.Write(pictureFile(t, r.URL.Path[1:]))
		})}
		assert.Equal(t, "[red][blue]q", seen(t, firstTask(t, set).Messages))
	})
}
