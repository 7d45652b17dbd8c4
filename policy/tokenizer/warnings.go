package tokenizer

import "fmt"

// Warnings returns a warning for each regular expression in tokenizer.json for which there is no fast scanner.
func (t *Tokenizer) Warnings() []string {
	var finders []finder
	for _, n := range t.norm {
		if r, ok := n.(replace); ok {
			finders = append(finders, r.finder)
		}
	}
	for _, s := range t.stages {
		if spelled, ok := s.(spelledStage); ok {
			s = spelled.stage
		}
		if s, ok := s.(split); ok {
			finders = append(finders, s.finder)
		}
	}
	var texts []string
	for _, f := range finders {
		if slow, ok := f.(regexp2Finder); ok {
			texts = append(texts, fmt.Sprintf("tokenizer: encoding will be slow, because there is no fast scanner for the pattern %q", slow.pattern))
		}
	}
	return texts
}
