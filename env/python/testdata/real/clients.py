"""A reward that asks a service. The reply names the client and the address."""

import asyncio
import urllib.request

import aiohttp
import httpx
import openai
import requests


async def _aiohttp(url):
    async with aiohttp.ClientSession(raise_for_status=True, timeout=aiohttp.ClientTimeout(2)) as session:
        await session.get(url)


def reward(response):
    client, url = response.split()
    return {
        "urllib": lambda: urllib.request.urlopen(url, timeout=2),
        "requests": lambda: requests.get(url, timeout=2).raise_for_status(),
        "httpx": lambda: httpx.get(url, timeout=2).raise_for_status(),
        "aiohttp": lambda: asyncio.run(_aiohttp(url)),
        "openai": lambda: openai.OpenAI(base_url=url, api_key="none", max_retries=0, timeout=2).models.list(),
    }[client]()
