package chatapi

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func overflowsWith(t *testing.T, status int, answer any) bool {
	t.Helper()
	body, err := json.Marshal(answer)
	require.NoError(t, err)
	return Overflows(clientOf(t, Config{}, func(string) (int, string) { return status, string(body) }).Ask(t.Context(), Request{}))
}

func errorWith(message string) any {
	return map[string]any{"error": map[string]any{"message": message}}
}

// These are the providers' messages that pi lists in packages/ai/src/utils/overflow.ts, at its commit 0716f20c.
func TestTheOverflowOfEachProvider(t *testing.T) {
	for provider, message := range map[string]string{
		"Anthropic":      "prompt is too long: 213462 tokens > 200000 maximum",
		"Bedrock":        "Input is too long for requested model.",
		"OpenAI":         "Your input exceeds the context window of this model",
		"LiteLLM":        "Requested token count exceeds the model's maximum context length of 131072 tokens",
		"LiteLLM, early": "litellm.ContextWindowExceededError: Context Window exceeded for given call.",
		"compatible":     "Input length (265330) exceeds model's maximum context length (262144).",
		"Google":         "The input token count (1196265) exceeds the maximum number of tokens allowed (1048575)",
		"xAI":            "This model's maximum prompt length is 131072 but the request contains 537812 tokens",
		"Groq":           "Please reduce the length of the messages or completion",
		"OpenRouter":     "This endpoint's maximum context length is 8192 tokens. However, you requested about 9000 tokens",
		"Poolside":       "Input length 9000 exceeds the maximum allowed input length of 8192 tokens.",
		"Together":       "The input (9000 tokens) is longer than the model's context length (8192 tokens).",
		"llama.cpp":      "the request exceeds the available context size, try increasing it",
		"LM Studio":      "tokens to keep from the initial prompt is greater than the context length",
		"Copilot":        "prompt token count of 9000 exceeds the limit of 8192",
		"MiniMax":        "invalid params, context window exceeds limit",
		"Kimi":           "Your request exceeded model token limit: 8192 (requested: 9000)",
		"DS4":            "Prompt has 9000 tokens, but the configured context size is 8192 tokens",
		"Mistral":        "Prompt contains 9000 tokens, too large for model with 8192 maximum context length",
		"z.ai":           "Prompt too long",
		"z.ai in China":  "Prompt exceeds max length",
		"z.ai, finish":   "model_context_window_exceeded",
		"DashScope":      "Range of input length should be [1, 8192]",
		"Ollama":         "prompt too long; exceeded max context length by 808 tokens",
		"a code":         "context_length_exceeded",
		"too many":       "too many tokens",
		"a limit":        "token limit exceeded",
	} {
		assert.True(t, overflowsWith(t, 400, errorWith(message)), provider)
	}
	for _, message := range []string{"Request exceeds the maximum size", "failed to parse request", ""} {
		assert.True(t, overflowsWith(t, 413, errorWith(message)), message)
	}
}

func TestALimitOfTheAccountIsNoOverflow(t *testing.T) {
	for _, message := range []string{
		"ThrottlingException: Too many tokens, please wait before trying again.",
		"Too many tokens, please wait before trying again.",
		"Throttling error: Too many tokens",
		"Service unavailable: too many tokens",
		"Too many requests: token limit exceeded",
		"Too many tokens per day",
		"Daily token limit exceeded",
		"Token limit exceeded for your quota",
		"Rate limit reached for this context length",
		"The number of images exceeds the limit of 20",
	} {
		assert.False(t, overflowsWith(t, 400, errorWith(message)), message)
	}
	assert.False(t, overflowsWith(t, 400, map[string]any{"error": "unknown field", "input": "I have too many tokens."}), "the model has written that")
}
