package parser

// Dialect is a parser with its name in job files.
type Dialect struct {
	Name string
	New  func() Parser
	// Within is the name of a dialect that also reads everything in this one. If both fit
	// a model, that dialect is used.
	Within string
}

// Named returns the dialect with this name; false if there is none.
func Named(name string) (Dialect, bool) {
	for _, d := range Dialects() {
		if d.Name == name {
			return d, true
		}
	}
	return Dialect{}, false
}

// Dialects returns all parsers of this package. The first two read no tool calls.
func Dialects() []Dialect {
	return []Dialect{
		{Name: "text", New: Text},
		{Name: "token_chunk", New: TokenChunk},
		{Name: "hermes", New: Hermes},
		{Name: "granite4", New: granite4, Within: "hermes"},
		{Name: "ernie45", New: ernie45, Within: "hermes"},
		{Name: "longcat", New: longCat},
		{Name: "qwen3_xml", New: qwen3XML},
		{Name: "seed_oss", New: seedOSS},
		{Name: "glm", New: glm},
		{Name: "minimax_m2", New: miniMaxM2},
		{Name: "minimax_m3", New: miniMaxM3},
		{Name: "minicpm5", New: miniCPM5},
		{Name: "step3", New: step3},
		{Name: "deepseek_v3", New: deepSeekV3},
		{Name: "deepseek_v31", New: deepSeekV31},
		{Name: "deepseek_v32", New: deepSeekV32},
		{Name: "deepseek_v4", New: deepSeekV4},
		{Name: "deepseek_v41", New: deepSeekV41},
		{Name: "kimi_k2", New: kimiK2},
		{Name: "kimi_k3", New: kimiK3},
		{Name: "harmony", New: harmony},
		{Name: "llama3_json", New: llama3JSON},
		{Name: "pythonic", New: pythonic},
		{Name: "llama4_pythonic", New: llama4Pythonic},
		{Name: "lfm2", New: lfm2},
		{Name: "olmo3", New: olmo3},
		{Name: "minicpm3", New: miniCPM3},
		{Name: "mistral_old", New: mistralOld},
		{Name: "mistral_new", New: mistralNew},
		{Name: "cohere", New: cohere},
		{Name: "gemma4", New: gemma4},
		{Name: "functiongemma", New: functionGemma},
		{Name: "phi4mini", New: phi4Mini},
		{Name: "granite3", New: granite3},
		{Name: "jamba", New: jamba},
		{Name: "hunyuan", New: hunyuan},
		{Name: "apriel", New: apriel},
		{Name: "xlam", New: xlam},
		{Name: "internlm2", New: internLM2},
		{Name: "gigachat3", New: gigaChat3},
		{Name: "apertus", New: apertus},
		{Name: "functionary_v31", New: functionaryV31},
	}
}
