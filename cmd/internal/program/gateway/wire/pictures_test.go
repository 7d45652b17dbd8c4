package wire

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func withPictures(api API) Route {
	return Route{API: api, Pictures: &Pictures{AreShown: func() bool { return true }}}
}

func encoded(t *testing.T, seed int) string {
	return base64.StdEncoding.EncodeToString(picturetest.PNG(t, 8, 8, seed))
}

func TestAPictureThatCameBeforeIsNotDecodedAgain(t *testing.T) {
	all := &Pictures{}
	_, err := all.decode(encoded(t, 1))
	require.NoError(t, err)
	for key := range all.byText {
		all.byText[key] = rollout.Picture{SHA256: "kept"}
	}
	again, err := all.decode(encoded(t, 1))
	require.NoError(t, err)
	require.Equal(t, "kept", again.SHA256)
	other, err := all.decode(encoded(t, 2))
	require.NoError(t, err)
	require.Equal(t, picturetest.New(t, 8, 8, 2).SHA256, other.SHA256)
}

func TestPicturesKeepTheirPlaceInAnErrorOfATool(t *testing.T) {
	block := fmt.Sprintf(`{"type": "image", "source": {"type": "base64", "data": %q}}`, encoded(t, 1))
	req, err := withPictures(Messages).Parse([]byte(`{"messages": [{"role": "user", "content": [
		{"type": "tool_result", "is_error": true, "content": [{"type": "text", "text": "A"}, `+block+`, {"type": "text", "text": "B"}]}, `+block+`]}]}`), nil)
	require.NoError(t, err)
	require.Len(t, req.Messages, 2)
	require.Equal(t, "[error]\nA#B", req.Messages[0].TextWith("#"))
	require.Equal(t, "#", req.Messages[1].TextWith("#"))
}

func TestATextWithADataURLStaysText(t *testing.T) {
	url := "data:image/png;base64," + encoded(t, 1)
	route := withPictures(Responses)
	route.Store = &Store{}
	req, err := route.Parse(fmt.Appendf(nil, `{"input": [ {"role": "user", "content": [
		{"type": "input_text", "text": %q}, {"image_url" : %[1]q, "type": "input_image", "detail": "low"}]}]}`, url), nil)
	require.NoError(t, err)
	require.Equal(t, url+"#", req.Messages[0].TextWith("#"))
	require.Equal(t, 1, strings.Count(req.input[0], url))
	require.Equal(t, []string{"input.content.detail"}, req.Ignored)
}

func TestOnlyFilesAreHashed(t *testing.T) {
	jpeg := `\/9j\/4AAQSkZJRgABAQAAAQABAAD\/2wBDAAgGBgcGBQgH`
	body := `{"a": "data: is \"no\" file, however long this text is", "b": ["` + jpeg + `", "QUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFB"]}`
	hashed := WithHashedFiles([]byte(body))
	require.Regexp(t, `^\{"a": "data: is .*", "b": \["focus-file:[0-9a-f]{64}", "QUFB.*"\]\}$`, string(hashed))
	require.Equal(t, hashed, WithHashedFiles(hashed))
}
