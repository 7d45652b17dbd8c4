"""An MCP server with a sum for each session. Use: mcp_sum.py [http]"""

import sys
from collections import Counter

from faults import act
from mcp.server.mcpserver import Context, MCPServer
from mcp.server.mcpserver.exceptions import ToolError

server = MCPServer("sum")
sums = Counter()


@server.tool()
def add(by: int, ctx: Context) -> int:
    """Adds a number to the sum and returns the sum."""
    if by < 0:
        raise ToolError("by is less than 0")
    session = (ctx.headers or {}).get("mcp-session-id")
    sums[session] += by
    return sums[session]


@server.tool()
async def work(do: str) -> str:
    """Does what the word says."""
    return await act(do, ToolError)


if sys.argv[1:] == ["http"]:
    from listen import serve

    serve(server.streamable_http_app())
else:
    server.run()
