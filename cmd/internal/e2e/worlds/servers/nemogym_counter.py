"""NeMo-Gym servers as their package ships them: /talk has steps, the others verify."""

import importlib.metadata
import sys
from unittest.mock import MagicMock

# The package asks for the version of ray, which these servers do not need.
version = importlib.metadata.version
importlib.metadata.version = lambda name: "0" if name == "ray" else version(name)
# A server expects to be started in its own folder.
sys.modules["utils"] = importlib.import_module("resources_servers.calendar.utils")

from fastapi import FastAPI
from faults import act
from listen import serve
from nemo_gym.server_utils import ServerClient
from resources_servers.calendar.app import CalendarResourcesServer
from resources_servers.example_multi_turn_gymnasium.app import ExampleMultiTurnEnv
from resources_servers.example_session_state_mgmt.app import StatefulCounterResourcesServer
from resources_servers.indirect_prompt_injection.app import IPIResourcesServer
from resources_servers.lc_niah.app import LCNIAHResourcesServer


def made(kind):
    config = kind.model_fields["config"].annotation(host="127.0.0.1", port=0, entrypoint="", name="example")
    server = kind(config=config, server_client=MagicMock(spec=ServerClient))
    site = server.setup_webserver()
    server.setup_exception_middleware(site)
    return site


counter = made(StatefulCounterResourcesServer)


@counter.post("/work")
@counter.post("/step")  # a tool, as in the server that wraps OpenEnv
async def work(arguments: dict):
    return await act(arguments["do"])


app = FastAPI()
app.mount("/counter", counter)
app.mount("/talk", made(ExampleMultiTurnEnv))
app.mount("/calendar", made(CalendarResourcesServer))
app.mount("/injection", made(IPIResourcesServer))
app.mount("/needle", made(LCNIAHResourcesServer))
serve(app)
