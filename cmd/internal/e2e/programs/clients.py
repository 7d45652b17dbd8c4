"""Plays the calculator game with the client that the row names."""

import json
import pathlib
import sys
from typing import Any

import agents
import anthropic
from langchain_core.messages import ToolMessage
from langchain_openai import ChatOpenAI

sys.path.append(str(pathlib.Path(__file__).parents[4] / "examples/programs"))
import calculator

agents.set_tracing_disabled(True)


async def with_anthropic(messages: list[Any], base_url: str, api_key: str) -> Any:
    system, tools = (
        messages.pop(0)["content"],
        [
            {"name": t["name"], "description": t["description"], "input_schema": t["parameters"]}
            for t in calculator.TOOLS
        ],
    )
    async with anthropic.AsyncAnthropic(base_url=base_url.removesuffix("/v1"), api_key=api_key) as client:
        while True:
            async with client.messages.stream(
                model="any", max_tokens=512, system=system, messages=messages, tools=tools
            ) as stream:
                reply = await stream.get_final_message()
            call = reply.content[-1]
            if call.name == "submit":
                return call.input["answer"]
            result = {
                "type": "tool_result",
                "tool_use_id": call.id,
                "content": calculator.calculate(call.input["expression"]),
            }
            messages += [{"role": "assistant", "content": reply.content}, {"role": "user", "content": [result]}]


async def with_runner(messages: list[Any], base_url: str, api_key: str) -> Any:
    """The tool runner sends only the new messages, in a thread."""

    async def run(expression: str) -> str:
        return str(calculator.calculate(expression))

    tools = [
        anthropic.beta_async_tool(run, name=t["name"], description=t["description"], input_schema=t["parameters"])
        for t in calculator.TOOLS
    ]
    async with anthropic.AsyncAnthropic(base_url=base_url.removesuffix("/v1"), api_key=api_key) as client:
        async for reply in client.beta.messages.tool_runner(
            model="any", max_tokens=512, system=messages[0]["content"], messages=messages[1:], tools=tools
        ):
            call = reply.content[-1]
            if call.name == "submit":
                return call.input["answer"]
    return None


async def with_agents(messages: list[Any], base_url: str, api_key: str) -> Any:
    async def run(_: object, text: str) -> str:
        arguments = json.loads(text)
        return str(arguments["answer"]) if "answer" in arguments else calculator.calculate(arguments["expression"])

    agent = agents.Agent(
        name="game",
        instructions=messages[0]["content"],
        tool_use_behavior={"stop_at_tool_names": ["submit"]},
        model=agents.OpenAIResponsesModel("any", calculator.CLIENT.with_options(base_url=base_url, api_key=api_key)),
        tools=[
            agents.FunctionTool(t["name"], t["description"], t["parameters"], run, strict_json_schema=False)
            for t in calculator.TOOLS
        ],
    )
    return int((await agents.Runner.run(agent, messages[1]["content"])).final_output)


async def with_langchain(messages: list[Any], base_url: str, api_key: str) -> Any:
    model = ChatOpenAI(model="any", base_url=base_url, api_key=api_key).bind_tools(
        [{"type": "function", "function": t} for t in calculator.TOOLS]
    )
    while True:
        reply = await model.ainvoke(messages)
        call = reply.tool_calls[0]
        if call["name"] == "submit":
            return call["args"]["answer"]
        messages += [reply, ToolMessage(calculator.calculate(call["args"]["expression"]), tool_call_id=call["id"])]


async def play(row: dict[str, Any], messages: list[Any], base_url: str, api_key: str) -> float:
    if row["client"] == "openai":
        return float(await calculator.play(row, messages, base_url, api_key))
    client = {
        "anthropic": with_anthropic,
        "tool-runner": with_runner,
        "openai-agents": with_agents,
        "langchain": with_langchain,
    }[row["client"]]
    return float(await client(messages, base_url, api_key) == row["truth"]["answer"])
