"""Home Assistant's core with its MQTT integration, and with nothing that looks at the network."""

import sys
from pathlib import Path
from typing import Any

from homeassistant import bootstrap, config_entries, core, loader
from homeassistant.components import mqtt
from homeassistant.const import Platform
from homeassistant.setup import async_setup_component

LOOPBACK = "127.0.0.1"
# The MQTT integration needs these only for its dialogs. Marked as loaded, they open no port.
UNUSED = {"http", "file_upload"}


def _only_loopback(event: str, args: tuple[Any, ...]) -> None:
    if event in ("socket.connect", "socket.bind", "socket.sendto") and isinstance(args[1], tuple):
        host = args[1][0]
    elif event in ("socket.getaddrinfo", "socket.gethostbyname"):
        host = args[0]
    else:
        return
    # The client of MQTT binds its own end to no address in particular.
    if host != LOOPBACK and (event, args[-1]) != ("socket.bind", ("", 0)):
        raise PermissionError(f"{event} {host!r}: the test talks only to {LOOPBACK}")


async def start(folder: Path, port: int) -> Any:
    """Starts a Home Assistant that is connected to the broker at `port`."""
    sys.addaudithook(_only_loopback)
    (folder / "configuration.yaml").touch()
    hass = core.HomeAssistant(str(folder))
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.config.components.update(UNUSED)
    # The platforms for cameras and images would need the web server.
    mqtt.PLATFORMS = [Platform.SENSOR]
    await hass.async_start()
    assert await async_setup_component(hass, "mqtt", {})
    entry = config_entries.ConfigEntry(
        version=1,
        minor_version=1,
        domain="mqtt",
        title="test",
        data={"broker": LOOPBACK, "port": port},
        source="user",
    )
    await hass.config_entries.async_add(entry)
    assert entry.state is config_entries.ConfigEntryState.LOADED, entry.state
    return hass
