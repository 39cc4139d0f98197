"""Home Assistant's own code finds the sensors of a real node, through mosquitto."""

import asyncio
import json
import logging
import os
import socket
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from homeassistant.helpers import device_registry, entity_registry

import assistant

PATIENCE_S = 90
# Each series with its unit and the class that it must get. Each class of the node is here.
SENSORS = {
    "kitchen/bme680/temperature": ("°C", "temperature"),
    "kitchen/bme680/humidity": ("%", "humidity"),
    "kitchen/bme680/pressure": ("hPa", "pressure"),
    "kitchen/bme680/gas": ("Ω", None),
    "kitchen/bme680/iaq": ("", "aqi"),
    "kitchen/pi-monitor/memory": ("%", None),
    "kitchen/pi-monitor/uptime": ("s", "duration"),
    "kitchen/pi-monitor/free": ("MiB", "data_size"),
    "kitchen/pi-monitor/wifi": ("dBm", "signal_strength"),
    "garden/gps/latitude": ("°", None),
    "garden/gps/altitude": ("m", "distance"),
    "garden/bed/battery": ("%", "battery"),
    "garden/bed/moisture": ("%", "moisture"),
    "garden/bed/light": ("lx", "illuminance"),
    "garden/bed/wind": ("km/h", "speed"),
    "cellar/meter/voltage": ("V", "voltage"),
    "cellar/meter/current": ("A", "current"),
    "cellar/meter/power": ("W", "power"),
    "cellar/meter/energy": ("kWh", "energy"),
    "cellar/meter/mains": ("Hz", "frequency"),
    "cellar/air/co2": ("ppm", "carbon_dioxide"),
    "cellar/air/pm25": ("µg/m³", "pm25"),
    "cellar/air/pm10": ("µg/m³", "pm10"),
    "cellar/air/text": ("{{ 1 + 1 }}", None),
}
ONE = "kitchen/bme680/temperature"


class Discovery(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {
            "PATH": os.environ["PATH"] + ":/usr/sbin",
            "HOME": str(self.home),
            "ALTHING_DATA": str(self.home / "data"),
        }
        with socket.create_server((assistant.LOOPBACK, 0)) as free:
            self.port = free.getsockname()[1]
        self.spawn("mosquitto", "-p", str(self.port))
        self.node = self.up()

    def spawn(self, *command: str) -> "subprocess.Popen[bytes]":
        child = self.enterContext(subprocess.Popen(command, env=self.env, stdout=subprocess.PIPE))
        self.addCleanup(child.kill)
        return child

    def up(self) -> "subprocess.Popen[bytes]":
        node = self.spawn(os.environ["ALTHING_BINARY"], "up", "--json", "--listen", "127.0.0.1:0")
        assert node.stdout and node.stdout.readline(), "the node did not start"
        return node

    def althing(self, *args: str) -> None:
        subprocess.check_output([os.environ["ALTHING_BINARY"], *args], env=self.env)

    def measure(self, series: str, value: float | None) -> None:
        reading = {
            "value": value,
            "unit": SENSORS[series][0],
            "quality": "bad" if value is None else "good",
            "time_us": time.time_ns() // 1000,
            "interval_us": 3_600_000_000,
        }
        self.althing("kv", "put", f"/readings/{series}", json.dumps(reading))

    def states(self) -> dict[str, Any]:
        """The state of each sensor that Home Assistant knows, by series."""
        entities = entity_registry.async_get(self.hass).entities.values()
        found = {e.unique_id.split("/", 1)[1]: self.hass.states.get(e.entity_id) for e in entities}
        return {series: state for series, state in found.items() if state}

    async def until(self, what: str, is_so: Callable[[], bool]) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while not is_so():
            self.assertLess(time.monotonic(), deadline, f"{what}: {self.states()}")
            await asyncio.sleep(0.05)

    async def all_show(self, value: str) -> None:
        wanted = dict.fromkeys(SENSORS, value)
        await self.until(value, lambda: {k: v.state for k, v in self.states().items()} == wanted)

    async def test_each_sensor_is_found_with_unit_and_class(self) -> None:
        for series in SENSORS:
            self.measure(series, 21.5)
        self.althing("mqtt", "set", f"mqtt://127.0.0.1:{self.port}")
        # Home Assistant only warns of a unit that does not fit its class.
        with self.assertNoLogs("homeassistant", logging.WARNING):
            self.hass = await assistant.start(self.home, self.port)
            self.addAsyncCleanup(self.hass.async_stop)
            await self.all_show("21.5")
            self.check_descriptions()
            await self.check_restart()
            await self.check_failure_and_deletion()

    def check_descriptions(self) -> None:
        for series, state in self.states().items():
            told = (
                state.attributes.get("unit_of_measurement", ""),
                state.attributes.get("device_class"),
            )
            self.assertEqual(told, SENSORS[series], series)
            kind = "total_increasing" if series.endswith("energy") else "measurement"
            self.assertEqual(state.attributes["state_class"], kind, series)
        devices = {device.name for device in device_registry.async_get(self.hass).devices.values()}
        self.assertEqual(devices, {" ".join(series.split("/")[:2]) for series in SENSORS})

    async def check_restart(self) -> None:
        self.node.kill()
        self.node.wait()
        await self.all_show("unavailable")
        self.up()
        await self.all_show("21.5")
        self.assertEqual(len(entity_registry.async_get(self.hass).entities), len(SENSORS))
        self.assertEqual(self.states()[ONE].entity_id, "sensor.kitchen_bme680_temperature")

    async def check_failure_and_deletion(self) -> None:
        self.measure(ONE, None)
        await self.until("a bad reading", lambda: self.states()[ONE].state == "unavailable")
        self.measure(ONE, 22.5)
        await self.until("a good reading", lambda: self.states()[ONE].state == "22.5")
        self.althing("kv", "del", f"/readings/{ONE}")
        await self.until("the withdrawal", lambda: ONE not in self.states())
