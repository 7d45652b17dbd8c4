"""Keeps Ray away from the network. Each test or benchmark that starts Ray takes its variables from `ray_settings`.

    python bench/cluster/loopback.py COMMAND...     runs COMMAND in a new network namespace that has only loopback

Ray asks outside addresses at its start, even with usage statistics off. The settings prevent the requests that its
Python source shows, and the namespace stops all others. For another version of Ray, read the functions that the
comments name. Never check the settings by letting Ray send.
"""

import os
import socket
import sys
from pathlib import Path

RAY_VERSION = "2.61.0"  # the version whose source was read


def require_loopback() -> None:
    """Raises if this process has a network interface besides loopback, even one that is down."""
    # /sys/class/net would show the namespace that mounted it, and not that of this process.
    others = [name for _, name in socket.if_nameindex() if name != "lo"]
    if others:
        raise RuntimeError(
            f"Ray may start only in a network namespace with nothing but loopback, and this one has {', '.join(others)}: "
            "run the command through bench/cluster/loopback.py"
        )


def ray_settings(home: Path) -> dict[str, str]:
    """Prepares a home folder for Ray, and returns its variables. Raises if there is more network than loopback.

    It also removes the inherited variables of Ray from `os.environ`, so that no child of this process gets them.
    """
    require_loopback()
    # Variables such as RAY_ADDRESS and TPU_DEVICE_PLUGIN_ADDR would give Ray outside addresses.
    for name in list(os.environ):
        if name.startswith(("RAY_", "TPU_")):
            del os.environ[name]
    # Without this file, usage_lib.get_cluster_config_to_report asks the metadata addresses of Azure, Google and AWS.
    # UsageStatsHead.run calls it before it looks whether statistics are off, also without a dashboard.
    (home / "ray_bootstrap_config.yaml").write_text("provider: {type: local}\n")
    return {
        "HOME": str(home),
        "RAY_USAGE_STATS_ENABLED": "0",
        # After `ray start`, UsageStatsHead._report_disabled_usage_sync reports that statistics are off.
        # The package requests refuses a URL without a scheme before it connects.
        "RAY_USAGE_STATS_REPORT_URL": "off",
        # Otherwise services.get_node_ip_address connects a socket to a public DNS server, to learn its own address.
        "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
        # If ResourceAndLabelSpec._get_current_node_accelerator sees a TPU, tpu._get_tpu_metadata asks Google for its type.
        "TPU_VISIBLE_CHIPS": "",
    }


def isolated(command: list[str]) -> list[str]:
    """Returns a command that runs `command` in a new network namespace, and fails if it cannot make one."""
    unshare = ["unshare", "--net"]
    if os.geteuid():
        # Only `ip` needs the capabilities. The command keeps its user, because sandboxes work differently for root.
        unshare += ["--map-current-user", "--keep-caps"]
        command = ["setpriv", "--inh-caps=-all", "--ambient-caps=-all", *command]
    return [*unshare, "sh", "-c", 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', "sh", *command]


def main(arguments: list[str]) -> None:
    match arguments:
        case []:
            sys.exit(__doc__)
        case ["--inside", *command]:
            require_loopback()  # some kernels put tunnel devices into each new namespace
        case _:
            command = isolated([sys.executable, __file__, "--inside", *arguments])
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
