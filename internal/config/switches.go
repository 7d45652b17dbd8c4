package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// templateKey is the key whose values go to a chat template.
const templateKey = "chat_template_kwargs"

// CheckSwitches refuses yes, no, on and off without quotes among the variables of a chat template. YAML 1.2 reads them as
// texts, and a template takes any text for true. YAML 1.1, which trainers use, reads them as true and false.
func (d *Document) CheckSwitches() error { return d.Named(checkSwitches(nil, d.root)) }

func checkSwitches(keys []string, n *yaml.Node) error {
	n = cmp.Or(n.Alias, n)
	isSwitch := isUnquoted(n) && slices.Contains([]string{"yes", "no", "on", "off"}, strings.ToLower(n.Value))
	if isSwitch && slices.Contains(keys, templateKey) {
		text := fmt.Sprintf("%s is a text, which a chat template takes for true: write true or false, or %[1]q for the text", n.Value)
		return Problem{strings.Join(keys, "."), n.Line, text}
	}
	var errs []error
	for i, inner := range n.Content {
		switch {
		case n.Kind != yaml.MappingNode:
			errs = append(errs, checkSwitches(append(keys, strconv.Itoa(i)), inner))
		case i%2 == 1:
			errs = append(errs, checkSwitches(append(keys, n.Content[i-1].Value), inner))
		}
	}
	return errors.Join(errs...)
}
