"""Agents that read a book page by page, each with another client in its default settings. None of them compacts."""

from collections.abc import Callable
from typing import Any

import agents
import anthropic
from book import Book
from langchain_core.messages import HumanMessage
from langchain_core.tools import tool
from langchain_openai import ChatOpenAI
from openai import AsyncOpenAI

agents.set_tracing_disabled(True)


async def with_agents(prompt: str, read: Callable[[], str], base_url: str, api_key: str) -> None:
    async with AsyncOpenAI(base_url=base_url, api_key=api_key) as client:
        model = agents.OpenAIResponsesModel("any", client)
        agent = agents.Agent(name="reader", model=model, tools=[agents.function_tool(read)])
        async for _ in agents.Runner.run_streamed(agent, prompt, max_turns=50).stream_events():
            pass


async def with_langchain(prompt: str, read: Callable[[], str], base_url: str, api_key: str) -> None:
    reader = tool(read)
    model = ChatOpenAI(model="any", base_url=base_url, api_key=api_key).bind_tools([reader])
    messages: list[Any] = [HumanMessage(prompt)]
    while (reply := await model.ainvoke(messages)).tool_calls:
        messages += [reply, reader.invoke(reply.tool_calls[0])]


async def with_anthropic(prompt: str, read: Callable[[], str], base_url: str, api_key: str) -> None:
    messages: list[Any] = [{"role": "user", "content": prompt}]
    request: dict[str, Any] = {"model": "any", "tools": [{"name": "read", "input_schema": {"type": "object"}}]}
    async with anthropic.AsyncAnthropic(base_url=base_url.removesuffix("/v1"), api_key=api_key) as client:
        while True:
            counted = await client.messages.count_tokens(messages=messages, **request)
            async with client.messages.stream(messages=messages, max_tokens=512, **request) as stream:
                reply = await stream.get_final_message()
            if counted.input_tokens != reply.usage.input_tokens:
                raise ValueError(f"counted {counted.input_tokens} tokens, and used {reply.usage.input_tokens}")
            if reply.stop_reason != "tool_use":
                return
            result = {"type": "tool_result", "tool_use_id": reply.content[-1].id, "content": read()}
            messages += [{"role": "assistant", "content": reply.content}, {"role": "user", "content": [result]}]


async def play(row: dict[str, Any], prompt: str, base_url: str, api_key: str) -> None:
    client = {"openai-agents": with_agents, "langchain": with_langchain, "anthropic": with_anthropic}[row["id"]]
    await client(prompt, Book().read, base_url, api_key)
