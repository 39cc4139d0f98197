"""The board of a plugin, and what the interpreter exports. Imported inside a component only."""

# The functions of the world come with the component: what they return has no type here.
# mypy: disable-error-code="no-any-return"

import codecs
import gc
import os
import random
import sys
from collections.abc import Callable, Sequence
from typing import Any, NoReturn, TypeVar

from componentize_py_types import Err
from wit_world.exports import interpreter as wit
from wit_world.imports import buzzer, fan, gpio, i2c, leds, log, sensors, spi, system, types, uart

from althing.plugin import _board, _faults
from althing.plugin._board import Board, Climate, Colour, Delay, Edge, Read, Step, Write, enter
from althing.plugin._program import Program, traceback_of
from althing.plugin._readings import Measured, Quality, Reading
from althing.plugin.interpreter import Interpreter, Missing, import_all, refuse_encoding

_T = TypeVar("_T")

_LEVELS = {level.name.lower(): level for level in log.Level}
_KINDS = {kind.name.lower(): kind for kind in wit.Kind}
_FAULTS: dict[type, type[_faults.Fault]] = {
    types.Fault_NoAnswer: _faults.NoAnswer,
    types.Fault_Stuck: _faults.Stuck,
    types.Fault_Absent: _faults.Absent,
    types.Fault_Invalid: _faults.Invalid,
    types.Fault_Denied: _faults.Denied,
    types.Fault_Broken: _faults.Broken,
}
_QUALITIES: dict[type, Quality] = {
    types.Quality_Good: "good",
    types.Quality_Uncertain: "uncertain",
    types.Quality_Bad: "bad",
}


def _asked(function: Callable[..., _T], *args: Any) -> _T:
    try:
        return function(*args)
    except Err as refused:
        fault = refused.value
        # Those without words of the host's have their own.
        words = [fault.value] if hasattr(fault, "value") else []
        raise _FAULTS[type(fault)](*words) from None


def _step(step: Step) -> Any:
    match step:
        case Write(data):
            return i2c.Step_Write(bytes(data))
        case Read(count):
            return i2c.Step_Read(count)
        case Delay(ms):
            return i2c.Step_Delay(round(ms * 1_000))


def _colour(colour: Colour) -> Any:
    return types.Colour(*colour)


def _measured(one: Any) -> Measured:
    reading = one.reading
    return Measured(
        one.node,
        one.plugin,
        reading.name,
        reading.value,
        reading.unit,
        _QUALITIES[type(reading.quality)],
        getattr(reading.quality, "value", ""),
        reading.time_us,
        one.simulated,
        one.stale,
    )


def _reading(reading: Reading) -> Any:
    quality: Any = types.Quality_Good()
    if reading.quality != "good":
        bad = reading.quality == "bad"
        kind = types.Quality_Bad if bad else types.Quality_Uncertain
        quality = kind(_text(reading.reason))
    value = None if reading.value is None else float(reading.value)
    return types.Reading(reading.name, value, reading.unit, quality, reading.time_us)


def _text(text: str) -> str:
    """``text`` without the halves of characters that JSON may bring: the host takes none."""
    return text.encode(errors="replace").decode()


class Guest(Board):
    """The imports of the world."""

    def i2c_run(self, address: int, steps: Sequence[Step]) -> bytes:
        return _asked(i2c.run, address, [_step(step) for step in steps])

    def spi_transfer(self, data: bytes) -> bytes:
        return _asked(spi.transfer, data)

    def uart_read(self, count_max: int) -> bytes:
        return _asked(uart.read, count_max)

    def uart_write(self, data: bytes) -> int:
        return _asked(uart.write, data)

    def uart_set_baud(self, rate: int) -> None:
        _asked(uart.set_baud, rate)

    def gpio_read(self, pin: int) -> bool:
        return _asked(gpio.read, pin)

    def gpio_write(self, pin: int, high: bool) -> None:
        _asked(gpio.write, pin, high)

    def gpio_edges(self, pin: int, low_us: int, window_us: int) -> list[Edge]:
        edges = _asked(gpio.edges, pin, low_us, window_us)
        return [Edge(edge.high, edge.at_us) for edge in edges]

    def gpio_dht22(self, pin: int) -> Climate | None:
        climate = _asked(gpio.dht22, pin)
        return None if climate is None else Climate(climate.celsius, climate.humidity_percent)

    def gpio_pwm(self, pin: int, frequency_hz: int, duty: float) -> None:
        _asked(gpio.pwm, pin, frequency_hz, duty)

    def leds_set(self, index: int, colour: Colour) -> None:
        _asked(leds.set, index, _colour(colour))

    def leds_all(self, colour: Colour) -> None:
        _asked(leds.all, _colour(colour))

    def leds_two(self, first: Colour, second: Colour) -> None:
        _asked(leds.two, _colour(first), _colour(second))

    def leds_clear(self) -> None:
        _asked(leds.clear)

    def system_cpu_temperature(self) -> float:
        return _asked(system.cpu_temperature)

    def system_load(self) -> float:
        return _asked(system.load)

    def system_memory(self) -> _board.Memory:
        memory = _asked(system.memory)
        return _board.Memory(memory.total_bytes, memory.available_bytes)

    def system_uptime(self) -> int:
        return _asked(system.uptime)

    def buzzer_beep(self, frequency_hz: int, duration_ms: int) -> None:
        _asked(buzzer.beep, frequency_hz, duration_ms)

    def fan_set(self, speed: float) -> None:
        _asked(fan.set, speed)

    def sensors_latest(self) -> list[Measured]:
        return [_measured(one) for one in sensors.latest()]

    def log_line(self, level: str, message: str) -> None:
        log.log(_LEVELS[level], _text(message))


def _trap(error: BaseException) -> NoReturn:
    """Ends the plugin. The last lines in its log say why."""
    print(_text(traceback_of(error)), file=sys.stderr, flush=True)
    os.abort()


def exports(interpreter: type[Interpreter]) -> tuple[type, ...]:
    """The classes ``Driver``, ``Display``, ``Page``, ``Memory`` and ``Interpreter`` of the component.

    Called once, when the component is built: what it leaves behind is what each plugin starts with.
    """
    program: Program

    def run(call: Callable[[Program], _T]) -> _T:
        try:
            return call(program)
        except BaseException as error:  # noqa: BLE001
            _trap(error)

    class Driver:
        def poll(self) -> list[Any]:
            return [_reading(reading) for reading in run(Program.poll)]

    class Display:
        def update(self, readings: list[Any]) -> None:
            run(lambda program: program.update([_measured(one) for one in readings]))

    class Page:
        def render(self, json: str) -> str:
            return _text(run(lambda program: program.render(json)))

    class Memory:
        def save(self) -> str:
            return run(Program.save)

        def restore(self, saved: str) -> None:
            run(lambda program: program.restore(saved))

    class Loader:
        def load(self, source: str) -> Any:
            nonlocal program
            # The image has one seed for all.
            random.seed()
            try:
                program = Program(source)
            except BaseException as error:  # noqa: BLE001
                raise Err(_text(traceback_of(error))) from None
            return wit.Program(program.world, [_KINDS[kind.name] for kind in program.kinds])

    import_all(interpreter)
    sys.meta_path.append(Missing(interpreter.modules))
    codecs.register(refuse_encoding)
    enter(Guest())
    gc.collect()
    gc.freeze()
    return Driver, Display, Page, Memory, Loader
