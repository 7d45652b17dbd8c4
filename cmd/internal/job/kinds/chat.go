package kinds

import (
	"focus/policy"
	"focus/policy/openai"
)

// openChat opens the policy behind a chat API. After an error the interface is nil too.
func openChat(c openai.Config) (policy.Policy, error) {
	p, err := openai.Open(c)
	if err != nil {
		return nil, err
	}
	return p, nil
}
