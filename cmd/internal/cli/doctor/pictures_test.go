package doctor_test

import (
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/fake"
	"focus/internal/turn/picture/picturetest"
	"focus/policy/render"
	"focus/policy/server"
	"focus/policy/tinylm"
)

func TestTheReportSaysWhetherAServerTakesPictures(t *testing.T) {
	seeing := picturetest.Model(t, tinylm.Bundled())
	for _, c := range []struct{ name, model, generate, want string }{
		{"a vision-language model", seeing, "ids", "^yes"},
		{"without the generate route", seeing, "", "^no: server .* --enable-scale-out"},
		{"a text model", "../../../../policy/tinylm/model", "ids", "^$"},
	} {
		t.Run(c.name, func(t *testing.T) {
			chat, err := render.Load(c.model, render.Options{})
			require.NoError(t, err)
			inner, err := fake.New(fake.Config{
				EOS: 2, Vocab: 1132 + 4, Encode: chat.Encode, Generate: c.generate, Pictures: fake.Pictures{Pad: picturetest.ImagePad},
			})
			require.NoError(t, err)
			srv := httptest.NewServer(inner)
			defer srv.Close()
			config := server.Defaults()
			config.URL = srv.URL
			config.Tokenizer = c.model

			r, err := doctor.ExamineServer(t.Context(), config)
			require.NoError(t, err)
			require.Equal(t, "server", r.Kind, "text works in each case: %v", r.Findings)
			found := map[string]string{}
			for _, f := range r.Findings {
				found[f.Name] = f.Value
			}
			require.Regexp(t, c.want, found["pictures"])
		})
	}
}
