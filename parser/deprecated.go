package parser

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [Named] with "apertus".
func Apertus() Parser { return apertus() }

// Deprecated: Use [Named] with "apriel".
func Apriel() Parser { return apriel() }

// Deprecated: Use [Named] with "cohere".
func Cohere() Parser { return cohere() }

// Deprecated: Use [Named] with "deepseek_v3".
func DeepSeekV3() Parser { return deepSeekV3() }

// Deprecated: Use [Named] with "deepseek_v31".
func DeepSeekV31() Parser { return deepSeekV31() }

// Deprecated: Use [Named] with "deepseek_v32".
func DeepSeekV32() Parser { return deepSeekV32() }

// Deprecated: Use [Named] with "deepseek_v4".
func DeepSeekV4() Parser { return deepSeekV4() }

// Deprecated: Use [Named] with "ernie45".
func Ernie45() Parser { return ernie45() }

// Deprecated: Use [Named] with "functionary_v31".
func FunctionaryV31() Parser { return functionaryV31() }

// Deprecated: Use [Named] with "functiongemma".
func FunctionGemma() Parser { return functionGemma() }

// Deprecated: Use [Named] with "gemma4".
func Gemma4() Parser { return gemma4() }

// Deprecated: Use [Named] with "gigachat3".
func GigaChat3() Parser { return gigaChat3() }

// Deprecated: Use [Named] with "glm".
func GLM() Parser { return glm() }

// Deprecated: Use [Named] with "granite3".
func Granite3() Parser { return granite3() }

// Deprecated: Use [Named] with "granite4".
func Granite4() Parser { return granite4() }

// Deprecated: Use [Named] with "harmony".
func Harmony() Parser { return harmony() }

// Deprecated: Use [Named] with "hunyuan".
func Hunyuan() Parser { return hunyuan() }

// Deprecated: Use [Named] with "internlm2".
func InternLM2() Parser { return internLM2() }

// Deprecated: Use [Named] with "jamba".
func Jamba() Parser { return jamba() }

// Deprecated: Use [Named] with "kimi_k2".
func KimiK2() Parser { return kimiK2() }

// Deprecated: Use [Named] with "kimi_k3".
func KimiK3() Parser { return kimiK3() }

// Deprecated: Use [Named] with "lfm2".
func LFM2() Parser { return lfm2() }

// Deprecated: Use [Named] with "llama3_json".
func Llama3JSON() Parser { return llama3JSON() }

// Deprecated: Use [Named] with "llama4_pythonic".
func Llama4Pythonic() Parser { return llama4Pythonic() }

// Deprecated: Use [Named] with "longcat".
func LongCat() Parser { return longCat() }

// Deprecated: Use [Named] with "minicpm3".
func MiniCPM3() Parser { return miniCPM3() }

// Deprecated: Use [Named] with "minicpm5".
func MiniCPM5() Parser { return miniCPM5() }

// Deprecated: Use [Named] with "minimax_m2".
func MiniMaxM2() Parser { return miniMaxM2() }

// Deprecated: Use [Named] with "minimax_m3".
func MiniMaxM3() Parser { return miniMaxM3() }

// Deprecated: Use [Named] with "mistral_new".
func MistralNew() Parser { return mistralNew() }

// Deprecated: Use [Named] with "mistral_old".
func MistralOld() Parser { return mistralOld() }

// Deprecated: Use [Named] with "olmo3".
func Olmo3() Parser { return olmo3() }

// Deprecated: Use [Named] with "phi4mini".
func Phi4Mini() Parser { return phi4Mini() }

// Deprecated: Use [Named] with "pythonic".
func Pythonic() Parser { return pythonic() }

// Deprecated: Use [Named] with "qwen3_xml".
func Qwen3XML() Parser { return qwen3XML() }

// Deprecated: Use [Named] with "seed_oss".
func SeedOSS() Parser { return seedOSS() }

// Deprecated: Use [Named] with "step3".
func Step3() Parser { return step3() }

// Deprecated: Use [Named] with "xlam".
func XLAM() Parser { return xlam() }
