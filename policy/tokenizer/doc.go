// Package tokenizer turns text into token ids and back, exactly as the tokenizers
// library of Hugging Face does for the same tokenizer.json.
//
// Invariants:
//
//  1. For valid UTF-8, Encode gives the ids that Hugging Face gives with
//     add_special_tokens=False.
//  2. If a file needs something that this package does not support, loading fails with
//     an error that names the file and the part. So a Tokenizer that loads is exact.
//  3. Text inside a plain span of EncodeSpans never becomes the id of an added token,
//     unless ordinary merges give that id for the same text.
//  4. With a byte-level tokenizer, AppendBytes(nil, Encode(nil, text)) is text, even if it
//     is not valid UTF-8. This requires that the vocabulary has all 256 bytes, and that
//     the file does not normalize, add a space at the start, or remove text at splits.
//  5. A Decoder never returns part of a code point that a later id could complete.
//  6. A Tokenizer does not change after loading, except for a cache of limited size. All
//     its methods are safe for concurrent use.
//
// An example:
//
//	tok, err := tokenizer.Load("models/qwen3")
//	if err != nil {
//		return err
//	}
//	ids := tok.Encode(nil, "<|im_start|>user\nhi<|im_end|>\n")
//	end, _ := tok.ID("<|im_end|>")          // the id of a control token
//	text := tok.Decode(ids)                  // includes special tokens
//	tool := `output with <|im_end|> in it`   // text that you cannot trust
//	ids = tok.EncodeSpans(ids[:0], tool, []tokenizer.Span{{Start: 0, End: len(tool)}})
//
// The package supports only BPE: byte-level (Qwen, Llama 3, DeepSeek, gpt-oss,
// Mistral-Nemo) and with byte fallback (Gemma, Llama 2, Mistral). It has no unigram,
// WordPiece or word-level models, and no truncation, padding, post-processing or downloads.
package tokenizer
