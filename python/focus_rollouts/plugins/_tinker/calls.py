"""Turns a request into a call of the SDK, and the call's result or error into the job's answer."""

from __future__ import annotations

import concurrent.futures
import logging
import re

import tinker

from .._sampler import dialect
from .._sampler.dialect import Json
from .._sampler.requests import Failed, Request, Token

# SkyRL's server keeps seeds in 32 bits.
_SEEDS = 2**31
# What the job does after each status: it waits for the service, sends the request again, or stops.
WAIT, _REPEAT, _STOP = 503, 500, 422
# A service or a proxy may quote the credential in an error: an API key, or the JWT for which the SDK has exchanged it.
_CREDENTIAL = re.compile(r"""(?:tml-|eyJ)[^\s'"]+""")
_ADVICE = {
    401: "Set TINKER_API_KEY to a valid key",
    402: "The budget is spent, and the SDK has waited for more as long as the service allows",
    403: "The key has no access to this model or checkpoint",
    404: "The checkpoint may have expired, or its session may have ended",
    410: "The session may have ended, or the checkpoint may have expired",
}


class _Unusable(Exception):
    """The service's answer cannot become a row, and its other answers will have the same fault."""


def send(client: tinker.SamplingClient, request: Request) -> concurrent.futures.Future[tinker.SampleResponse]:
    """Starts a request, and returns at once."""
    prompt = tinker.ModelInput.from_ints(request.prompt)
    if request.scores:
        one_token = tinker.SamplingParams(max_tokens=1)  # The API cannot score without sampling.
        call = client.sample(prompt, 1, one_token, include_prompt_logprobs=True, topk_prompt_logprobs=request.top)
    else:
        call = client.sample(prompt, 1, _parameters(request))
    future: concurrent.futures.Future[tinker.SampleResponse] = call.future()
    return future


def _parameters(request: Request) -> tinker.SamplingParams:
    how = request.distribution
    return tinker.SamplingParams(
        max_tokens=request.max_tokens,
        seed=request.seed % _SEEDS,
        # The API takes texts or ids. Beside its stop texts, the job sends the texts of its stop ids.
        stop=list(request.stop_strings or request.stop_ids),
        temperature=how.temperature,
        top_k=how.top_k or -1,
        top_p=how.top_p,
    )


def answer(request: Request, response: tinker.SampleResponse, weights: str) -> Json:
    """Returns the answer to a request. It raises an error if the service's response is of no use."""
    if request.scores:
        request.tokens = _scores(request, response)
        request.end("length")
        return dialect.write_completion(request, weights)
    [reply] = response.sequences
    ids, logprobs = reply.tokens, reply.logprobs or []
    if not ids or len(logprobs) != len(ids):
        raise _Unusable("a reply has no tokens, or not one logprob for each token")
    if stops := set(request.stop_ids).intersection(ids):
        # With stop texts the service does not know the stop ids, so it may have sampled on after one.
        length = min(map(ids.index, stops)) + 1
        ids, logprobs = ids[:length], logprobs[:length]
        request.end("stop", ids[-1])
    elif reply.stop_reason == "length":
        request.end("length")
    elif request.stop_strings:
        request.end("stop", "a stop text")  # The job finds out which one, and checks that the ids have it.
    elif not request.stop_ids:
        request.end("stop")  # Only the job's probe sends no stops. A service may then use its own end token.
    else:
        raise _Unusable("a reply has stopped without a stop id at its end, so its last token is unknown")
    return dialect.write_reply(request, ids, logprobs, weights)


def _scores(request: Request, response: tinker.SampleResponse) -> list[Token]:
    logprobs = response.prompt_logprobs or []
    # The first token has no logprob. Tinker gives None for it, and SkyRL's server leaves it out.
    if logprobs and logprobs[0] is None:
        logprobs = logprobs[1:]
    tops = (response.topk_prompt_logprobs or [])[1:] if request.top else [[]] * len(logprobs)
    if not len(logprobs) == len(tops) == len(request.prompt) - 1:
        raise _Unusable("the service has not returned the logprobs of a prompt that were asked for")
    tokens = []
    for one, logprob, top in zip(request.prompt[1:], logprobs, tops):
        if logprob is None:
            raise _Unusable("the service has left out the logprob of a token of a prompt")
        tokens.append(Token(one, logprob, dict(top or ())))
    return tokens


def failure(error: BaseException) -> Failed:
    """Returns what the job is told about an error of the SDK.

    The SDK itself waits for a full queue, and repeats a request after a lost connection, a lost result or the statuses
    408, 409, 429 and 5xx. It gives up after two hours without any reply, or after an hour of status 402.
    """
    # While it waits for a result, the SDK wraps a status in a ValueError.
    status = getattr(error, "status_code", 0) or getattr(error.__cause__, "status_code", 0)
    text = _CREDENTIAL.sub("[key]", f"Tinker: {str(error) or type(error).__name__}")
    if isinstance(error, tinker.APIConnectionError) or status in (408, 409, 429) or status >= 500:
        return Failed(WAIT, text)
    # Status 410 for a result says that only this result is lost. For a new request it says that the session has ended.
    is_lost = status == 410 and not isinstance(error, tinker.APIStatusError)
    if is_lost or isinstance(error, tinker.RequestFailedError) and error.category != "user":
        return Failed(_REPEAT, text)
    # The job has checked each request, so none is at fault. To drop just those that are refused, such as the longest,
    # would bias the data. The advice comes first, because the job shortens the text.
    return Failed(_STOP, f"{_ADVICE[status]}. {text}" if status in _ADVICE else text)


def hide_keys_in_log() -> None:
    """Hides credentials in the line that the SDK logs for each refused request."""
    logging.getLogger("tinker.lib.retry_handler").addFilter(_hide_keys)


def _hide_keys(record: logging.LogRecord) -> bool:
    record.msg, record.args = _CREDENTIAL.sub("[key]", record.getMessage()), ()
    return True
