package wire

import "slices"

// This file lists every field of a request. A field that it does not list is refused. The fields come from openai
// 3.69.1 and anthropic 2.25.0, from protocol.py in vLLM and SGLang, and from the requests of LiteLLM 1.113.5, Codex
// 0.177.3 and pi 1.10.0.

// tables has the rules for the fields of each API. A request for a count of tokens uses the table of its API.
var tables = map[API]*table{
	Chat:        newTable(slices.Concat(commonFields, chatFields)...),
	Messages:    newTable(slices.Concat(commonFields, messagesFields)...),
	Responses:   newTable(slices.Concat(commonFields, responsesFields)...),
	Completions: newTable(slices.Concat(commonFields, completionsFields)...),
}

// These are the reasons why a field is harmless or counted.
const (
	forAccount    = "it is about accounts, logs, routing or speed"
	forCache      = "it is about the vendor's cache"
	fromReply     = "it came with a reply, and adds nothing to its text"
	repeatsTool   = "the list of tools has it too"
	forDelivery   = "it only changes how the same reply is sent"
	forHosted     = "it is about tools that the vendor runs"
	allShown      = "the model is shown every tool, and calls it itself"
	jobSamples    = "the job decides the sampling"
	notInPrompt   = "chat templates have no place for it"
	unconstrained = "the sampling is not constrained, so a reply that does not fit is the model's mistake"
	fromBytes     = "the bytes of a picture say what format it has"
	serverScales  = "the server scales each image as the model's processor says"
	codexOffers   = "Codex offers it by default; the model is not shown this tool"
)

// These are the reasons why a field is refused. The error tells them to the user.
const (
	changesLaw  = "the rows must have the model's own probabilities, so ask for it in the prompt"
	noStore     = "focus keeps nothing for a program, so send the whole history"
	noHosted    = "focus runs and defines no tools, so offer a function with its schema"
	onlyText    = "the model writes only text, and reads only text and images"
	ownPrompt   = "the job's tokenizer and chat template make the prompt"
	notInReply  = "a reply does not have it"
	notProvided = "focus has no such service"
)

// commonFields has the rules that apply in every API, because vLLM and SGLang take most of these fields in every API.
var commonFields = []rule{
	followed("model stream max_tokens max_completion_tokens max_output_tokens stop stop_sequences include_stop_str_in_output n logprobs top_logprobs"),
	followed("stream_options", followed("include_usage"),
		harmless(forDelivery, "include_obfuscation continuous_usage_stats reasoning_summary_delivery")),
	counted(jobSamples, "temperature top_p=1 top_k min_p=0 seed frequency_penalty=0 presence_penalty=0 repetition_penalty=1"),
	harmless(forAccount, `user metadata store service_tier safety_identifier priority request_id rid session_id
		client_metadata provider usage guided_decoding_backend`),
	harmless(forCache, "prompt_cache_key prompt_cache_retention cache_control cache_salt extra_key"),
	followed("prompt_cache_options", harmless(forCache, "mode ttl comparison_response_id"), refused(notProvided, "prewarm=false")),
	harmless(forDelivery, "stream_reasoning include_reasoning tool_stream stream_interval spaces_between_special_tokens"),
	refused(changesLaw, `logit_bias={} bad_words allowed_token_ids stop_token_ids stop_regex min_tokens=0 ignore_eos=false
		best_of=1 use_beam_search=false length_penalty=1 guided_choice guided_regex guided_grammar regex ebnf
		custom_logit_processor thinking_token_budget`),
	refused(ownPrompt, "add_special_tokens=false chat_template documents truncate_prompt_tokens input_ids prompt_embeds"),
	refused(notInReply, `echo=false prompt_logprobs return_token_ids=false return_tokens_as_token_ids=false return_hidden_states=false
		skip_special_tokens=true separate_reasoning=true no_stop_trim=false`),
	refused(notProvided, "moderation lora_path"),
}

// jsonSchema has the keys that describe a schema in OpenAI's APIs.
var jsonSchema = []rule{followed("name description schema"), counted(unconstrained, "strict=false")}

var responseFormat = followed("response_format",
	followed("<text> <json_object>"), followed("<json_schema>", followed("json_schema", jsonSchema...)))

// templateFields is the rule for the fields that are passed to the chat template.
var templateFields = followed("chat_template_kwargs enable_thinking reasoning_effort continue_final_message add_generation_prompt")

var structuredOutputs = followed("structured_outputs", followed("json json_object"), refused(changesLaw, "choice regex grammar structural_tag"))

var reasoning = followed("reasoning",
	followed("effort"), harmless(forDelivery, "summary generate_summary"),
	counted(notInPrompt, `context="auto" mode="standard"`), refused(notProvided, "experimental"))

var thinking = followed("thinking",
	followed("<enabled> <disabled> <adaptive> <between_tools> budget_tokens"),
	harmless(forDelivery, "display"), harmless(forCache, "block_binding"))

var cacheMarks = harmless(forCache, "cache_control prompt_cache_breakpoint")

// textBlock has the keys of a text in any API, because programs mix their forms.
var textBlock = followed("<> <text> <input_text> <output_text> <summary_text> <reasoning_text>",
	followed("text"), harmless(fromReply, "annotations citations logprobs parsed parsed_output id index"))

var pictureDetail = counted(serverScales, `detail="auto"`)

// openAIBlocks has the parts of a message in Chat Completions and Responses.
var openAIBlocks = []rule{
	textBlock, cacheMarks,
	followed("<refusal>", followed("refusal")),
	pictureBlock("<image_url> <input_image>",
		// LiteLLM adds format, and vLLM takes uuid.
		followed("image_url", followed("url"), pictureDetail, harmless(fromBytes, "format")),
		followed("file_id"), pictureDetail, harmless(forCache, "uuid")),
	media("<input_audio> <audio_url> <video_url> <input_video_reference> <file> <input_file>"),
}

var (
	functionFields = []rule{followed("name description parameters"), counted(unconstrained, "strict=false"), cacheMarks}
	callFields     = []rule{followed("name arguments"), harmless(fromReply, "parsed_arguments")}
)

var chatFields = []rule{
	followed("parallel_tool_calls guided_json"),
	responseFormat, structuredOutputs, templateFields, reasoning, thinking,
	followed("messages",
		followed("content", openAIBlocks...), cacheMarks,
		followed("<*>", counted(notInPrompt, "name")),
		followed("<tool> <function>", followed("tool_call_id name")),
		followed("<assistant>",
			followed("reasoning_content reasoning prefix"), counted(notInPrompt, "name"),
			followed("tool_calls",
				followed("id"), cacheMarks, harmless(fromReply, "index provider_specific_fields"),
				followed("<> <function>", followed("function", callFields...)),
				followed("<custom>", followed("custom", followed("name input")))),
			followed("function_call", callFields...),
			harmless(fromReply, "id refusal annotations parsed provider_specific_fields thinking_blocks reasoning_items reasoning_details"),
			refused(onlyText, "audio images")),
	).byRole(),
	followed("tools", cacheMarks,
		followed("<> <function>", followed("function", functionFields...)),
		followed("<custom>", followed("custom", followed("name description"),
			followed("format", followed("<text>"), followed("<grammar>", followed("grammar", followed("syntax definition"))))))),
	followed("functions", functionFields...),
	followed("function_call", followed("name")),
	followed("tool_choice",
		followed("<function>", followed("function", followed("name"), harmless(repeatsTool, "description parameters strict"))),
		followed("<custom>", followed("custom", followed("name"))),
		followed("<allowed_tools>", followed("allowed_tools", followed("mode tools")))),
	followed("modalities", followed("'text'"), refused(onlyText, "'audio'")),
	counted(notInPrompt, `verbosity="medium"`),
	harmless(forAccount, "prediction"),
	refused(onlyText, "audio"),
	refused(noHosted, "web_search_options"),
}

var completionsFields = []rule{
	followed("prompt echo best_of skip_special_tokens add_special_tokens"),
	refused("write the model's own markers for a gap into the prompt", `suffix=""`),
}

// responsesTools has the rules for the tools of Responses that can also stand inside a namespace.
var responsesTools = []rule{
	followed("name description"),
	harmless(allShown, "defer_loading allowed_callers"),
	counted(notInPrompt, "output_schema async=false"),
	followed("<> <function>", followed("parameters"), counted(unconstrained, "strict=false")),
	followed("<custom>", followed("format", followed("<text>"), followed("<grammar>", followed("syntax definition")))),
}

var responsesItems = []rule{
	followed("id"),
	harmless(fromReply, "status phase caller async created_by provider_data encrypted_function_args"),
	harmless(forAccount, "internal_chat_message_metadata_passthrough"),
	followed("<> <message>", followed("role"), followed("content", openAIBlocks...)),
	followed("<agent_message>", followed("content", textBlock), counted(notInPrompt, "author recipient")),
	followed("<reasoning>", followed("encrypted_content"), followed("summary content", textBlock)),
	followed("<function_call>", followed("call_id name namespace arguments"), harmless(fromReply, "parsed_arguments")),
	followed("<custom_tool_call>", followed("call_id name namespace input")),
	followed("<function_call_output> <custom_tool_call_output>", followed("call_id name namespace"), followed("output", openAIBlocks...)),
	followed("<item_reference>"),
	refused(noHosted, `<file_search_call> <web_search_call> <computer_call> <computer_call_output> <tool_search_call>
		<tool_search_output> <image_generation_call> <code_interpreter_call> <local_shell_call> <local_shell_call_output>
		<shell_call> <shell_call_output> <apply_patch_call> <apply_patch_call_output> <mcp_list_tools> <mcp_call>
		<mcp_approval_request> <mcp_approval_response> <clock_call> <clock_call_output> <program> <program_output>
		<video_metadata_call> <video_metadata_call_output> <video_read_call> <video_read_call_output>`),
	refused(notProvided, "<compaction> <compaction_trigger> <additional_tools> <configuration_update> <reasoning_deadline> <current_time_reminder>"),
}

var responsesFields = []rule{
	followed("instructions previous_response_id parallel_tool_calls"),
	structuredOutputs, templateFields, reasoning, thinking,
	followed("input", responsesItems...),
	followed("tools", slices.Concat(responsesTools, []rule{
		followed("<namespace>", followed("tools", responsesTools...)),
		counted(codexOffers, "<web_search>"),
		harmless(allShown, "<tool_search>"),
		refused(noHosted, `<web_search_preview> <file_search> <computer> <computer_use_preview> <mcp> <code_interpreter> <clock>
			<programmatic_tool_calling> <image_generation> <local_shell> <shell> <apply_patch> <video_read>`),
	})...),
	followed("tool_choice",
		followed("<function> <custom>", followed("name namespace")), followed("<allowed_tools>", followed("mode tools")),
		refused(noHosted, `<web_search_preview> <file_search> <computer> <computer_use> <computer_use_preview> <mcp>
			<code_interpreter> <programmatic_tool_calling> <image_generation> <shell> <apply_patch>`)),
	followed("text",
		followed("format", followed("<text> <json_object>"), followed("<json_schema>", jsonSchema...)),
		counted(notInPrompt, `verbosity="medium"`)),
	followed("include",
		followed("'message.output_text.logprobs' 'reasoning.encrypted_content'"),
		harmless(forHosted, `'file_search_call.results' 'web_search_call.results' 'web_search_call.action.sources'
			'computer_call_output.output.image_url' 'code_interpreter_call.outputs' 'message.input_image.image_url'`)),
	harmless(forHosted, "max_tool_calls"),
	harmless(forAccount, "access_programs storage_routing request_country"),
	counted(notInPrompt, "personality image"),
	countedUntilFull(`truncation="disabled" context_management`),
	refused(noStore, "conversation prompt background=false background_options"),
}

// messagesBlocks has the rules for the blocks of Messages that can also stand inside the result of a tool.
var messagesBlocks = []rule{
	textBlock, cacheMarks,
	pictureBlock("<image>",
		followed("source",
			followed("<base64>", followed("data"), harmless(fromBytes, "media_type")),
			followed("<url>", followed("url")), followed("<file>", followed("file_id"))),
		followed("transformations", refused(serverScales, `oversized_image="downsize"`))),
	media("<document>"),
	followed("<search_result>", followed("title source"), followed("content", textBlock, cacheMarks), counted(notInPrompt, "citations")),
	followed("<tool_reference>", followed("tool_name")),
	refused(onlyText, "<browser_state>"),
}

var outputFormat = followed("<text> <json_schema>", followed("schema"))

var messagesFields = []rule{
	templateFields, thinking,
	followed("system", textBlock, cacheMarks),
	followed("messages",
		followed("role"), cacheMarks,
		counted(notInPrompt, `clear_at="never" output_config`),
		followed("content", slices.Concat(messagesBlocks, []rule{
			followed("<thinking>", followed("thinking signature")),
			counted(notInPrompt, "<redacted_thinking>"),
			followed("<tool_use>", followed("id name input"), harmless(fromReply, "caller"), refused(noHosted, "toolset_name")),
			followed("<tool_result>",
				followed("tool_use_id is_error"), followed("content", messagesBlocks...),
				followed("status", followed("'completed' 'failed'"), refused(noHosted, "'running'")), refused(noHosted, "toolset_name")),
			refused(noHosted, `<server_tool_use> <web_search_tool_result> <web_fetch_tool_result> <code_execution_tool_result>
				<bash_code_execution_tool_result> <text_editor_code_execution_tool_result> <tool_search_tool_result>
				<advisor_tool_result> <mcp_tool_use> <mcp_tool_result> <mcp_tool_listing> <container_upload>`),
			refused(notProvided, "<compaction> <tool_addition> <tool_removal> <fallback>"),
		})...)),
	followed("tools", cacheMarks,
		followed("<> <custom>",
			followed("name description input_schema"), counted(unconstrained, "strict=false"), counted(notInPrompt, "input_examples"),
			harmless(allShown, "defer_loading allowed_callers"), harmless(forDelivery, "eager_input_streaming")),
		harmless(allShown, "<tool_search_tool_regex> <tool_search_tool_bm25> <tool_search_tool_bm25_20251119>"),
		refused(noHosted, `<bash> <text_editor> <computer> <computer_toolset> <browser_toolset> <memory> <code_execution>
			<web_search> <web_fetch> <advisor> <wait> <mcp_toolset>`)),
	followed("tool_choice", followed("<auto> <any> <none> disable_parallel_tool_use"), followed("<tool>", followed("name"))),
	followed("output_format", outputFormat),
	followed("output_config", followed("format", outputFormat), counted(notInPrompt, "effort task_budget")),
	followed("context_management", followed("edits",
		// Claude Code 2.1.349 sends this kind with each request, and keeps all.
		followed("<clear_thinking>", countedUntilFull(`keep="all"`)),
		countedUntilFull("<clear_tool_uses> <compact>"))),
	harmless(forAccount, `inference_geo speed billing_policy user_profile_id workspace_id betas anthropic_version anthropic_beta
		fallbacks fallback_credit_token server_timeout_minutes`),
	followed("resumption", followed("<disabled>"), refused("send a cut reply back as a prefill to continue it", "<enabled>")),
	harmless(forCache, "diagnostics"),
	followed("thread", followed("<create>"), followed("<continue>", followed("previous_message_id"))),
	refused(noHosted, "container mcp_servers"),
	refused(notProvided, "compaction"),
}
