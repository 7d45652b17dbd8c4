"""Prints the flags of podman that equal the worker's pod in a file of Kubernetes, one in each line."""

import sys
from pathlib import Path

import yaml  # type: ignore[import-untyped,unused-ignore]


def flags(file: Path, docker_profile: str) -> list[str]:
    pod = next(
        spec
        for document in yaml.safe_load_all(file.read_text())
        if (spec := document.get("spec", {}).get("template", {}).get("spec"))
        and "work" in spec["containers"][0].get("command", [])
    )
    container = pod["containers"][0]
    assert not {"securityContext", "hostUsers"} & pod.keys(), "they have no flags here"
    context = container["securityContext"]
    seccomp = {"RuntimeDefault": docker_profile, "Unconfined": "unconfined"}
    found = [
        f"--user={context.pop('runAsUser')}",
        f"--security-opt=seccomp={seccomp[context.pop('seccompProfile')['type']]}",
        *(f"--cap-add={name}" for name in context.pop("capabilities")["add"]),
        *(f"--volume={mount['mountPath']}" for mount in container["volumeMounts"]),
    ]
    # This is checked by its text, because not every machine has AppArmor.
    assert context.pop("appArmorProfile") == {"type": "Unconfined"}
    assert not context, f"these fields have no flags here: {context}"
    return found


if __name__ == "__main__":
    print("\n".join(flags(Path(sys.argv[1]), sys.argv[2])))
