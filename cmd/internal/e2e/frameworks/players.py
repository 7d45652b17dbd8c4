"""Agents of real frameworks in their default settings. Each looks a number up with a tool, and returns its answer.

Nothing here knows focus. As a command, it takes the agent's name, reads the question and prints the answer.
"""

import asyncio
import json
import os
import sys
from typing import Any

import httpx  # noqa: F401 (the openai SDK fails in a thread while another imports it, and the tests count requests)
from pydantic import BaseModel

MODEL = "gpt-4o"


class Report(BaseModel):  # type: ignore[misc, unused-ignore]
    """The answer to the question."""

    pieces_in_stock: int


def stock(item: str) -> int:
    """Counts the pieces of an item.

    Args:
        item: The name of the item.
    """
    return 4217 if item == "bolts" else 0


async def pydantic_ai(kind: str, question: str, url: str, key: str) -> Any:
    from pydantic_ai import Agent, NativeOutput
    from pydantic_ai.models import infer_model
    from pydantic_ai.providers.openai import OpenAIProvider

    model = infer_model("openai:" + MODEL, lambda _: OpenAIProvider(base_url=url, api_key=key))
    output: Any = {"text": str, "type": int, "native": NativeOutput(Report)}[kind]
    answer = (await Agent(model, tools=[stock], output_type=output).run(question)).output
    return answer.pieces_in_stock if kind == "native" else answer


async def smolagents(kind: str, question: str, url: str, key: str) -> Any:
    from smolagents import CodeAgent, OpenAIModel, ToolCallingAgent, tool

    make = CodeAgent if kind == "code" else ToolCallingAgent
    agent = make(tools=[tool(stock)], model=OpenAIModel(MODEL, api_base=url, api_key=key))
    return await asyncio.to_thread(agent.run, question)


async def langgraph(kind: str, question: str, url: str, key: str) -> Any:
    from langchain.agents import create_agent
    from langchain_core.vectorstores import InMemoryVectorStore
    from langchain_openai import ChatOpenAI, OpenAIEmbeddings
    from langgraph.prebuilt import create_react_agent

    async def search(item: str) -> str:
        """Finds the note on an item."""
        notes = await InMemoryVectorStore.afrom_texts(
            ["nuts: 9", "bolts: 4217"], OpenAIEmbeddings(base_url=url, api_key=key)
        )
        return str((await notes.asimilarity_search(item, k=1))[0].page_content)

    make = create_agent if kind == "agent" else create_react_agent
    graph = make(ChatOpenAI(model=MODEL, base_url=url, api_key=key), [search], response_format=Report)
    return (await graph.ainvoke({"messages": [("user", question)]}))["structured_response"].pieces_in_stock


async def dspy(_: str, question: str, url: str, key: str) -> Any:
    import dspy

    with dspy.context(lm=dspy.LM("openai/" + MODEL, api_base=url, api_key=key)):
        return (await dspy.ReAct("question -> answer: int", tools=[stock]).acall(question=question)).answer


async def litellm(_: str, question: str, url: str, key: str) -> Any:
    import litellm

    schema = {"type": "object", "properties": {"item": {"type": "string"}}}
    tools = [{"type": "function", "function": {"name": "stock", "parameters": schema}}]
    messages: list[Any] = [{"role": "user", "content": question}]
    while True:
        reply = (await litellm.acompletion(MODEL, messages, tools=tools, base_url=url, api_key=key)).choices[0].message
        if not reply.tool_calls:
            return reply.content
        call = reply.tool_calls[0]
        messages += [
            reply,
            {"role": "tool", "tool_call_id": call.id, "content": str(stock(**json.loads(call.function.arguments)))},
        ]


async def answer(agent: str, question: str, url: str, key: str) -> str:
    framework, _, kind = agent.partition("/")
    return str(await globals()[framework](kind, question, url, key))


async def play(row: dict[str, Any], prompt: str, base_url: str, api_key: str) -> float:
    return float(await answer(row["agent"], prompt, base_url, api_key) == row["answer"])


if __name__ == "__main__":
    print(
        asyncio.run(answer(sys.argv[1], sys.stdin.read(), os.environ["OPENAI_BASE_URL"], os.environ["OPENAI_API_KEY"]))
    )
