package render

import (
	"encoding/json"
	"fmt"
	"io/fs"
)

// responseTemplate is the JSON with which a model describes the format of its replies. It is checked only when a parser
// needs it, so a bad one never stops a model that a built-in parser can read.
type responseTemplate struct {
	spec     string
	supplied bool
}

// responseTemplate returns the response template from the options, or else from the model's folder.
func (o Options) responseTemplate(fsys fs.FS) (responseTemplate, error) {
	if len(o.ResponseTemplate) > 0 {
		spec, err := json.Marshal(o.ResponseTemplate)
		if err != nil {
			return responseTemplate{}, fmt.Errorf("response_template: %w", err)
		}
		return responseTemplate{spec: string(spec), supplied: true}, nil
	}
	if o.ResponseTemplate != nil || o.Template == "chatml" {
		return responseTemplate{}, nil
	}
	var config struct {
		Spec *json.RawMessage `json:"response_template"`
	}
	if err := readJSON(fsys, configFile, &config); err != nil || config.Spec == nil {
		return responseTemplate{}, err
	}
	return responseTemplate{spec: string(*config.Spec)}, nil
}

// ResponseTemplate returns the JSON that describes the model's replies; empty if there is none. supplied says that it
// comes from [Options.ResponseTemplate], and not from the tokenizer's files.
func (c *Chat) ResponseTemplate() (spec string, supplied bool) {
	return c.response.spec, c.response.supplied
}
