"""Finds out whether the user debugs the code."""

from __future__ import annotations

import sys
import types


def is_in_use() -> bool:
    """Says whether a debugger is attached to this process, or pdb has stopped in it."""
    if sys.gettrace() or sys.monitoring.get_tool(sys.monitoring.DEBUGGER_ID):
        return True
    # The command `continue` of pdb ends the tracing, and saves the handler of Ctrl-C that it replaces. An import of pdb
    # proves nothing, because PyTorch imports it.
    debugger = getattr(sys.modules.get("pdb"), "Pdb", None)
    return getattr(debugger, "_previous_sigint_handler", None) is not None


def may_stop_in(code: types.CodeType | None) -> bool:
    """Says whether a debugger is in use, or the code calls one."""
    names = code.co_names if code else ()
    return "breakpoint" in names or "set_trace" in names or is_in_use()
