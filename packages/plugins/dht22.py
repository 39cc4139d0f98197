"""The DHT22 (AM2302) at line 4: temperature and humidity. LED 1 shows how warm the room is."""

from contextlib import suppress

from althing.plugin import Colour, Fault, Reading, gpio_provider, leds

WORLD = "dht22-plugin"

PIN = 4
LED = 1
#: Colours, each for temperatures below so many degrees Celsius.
COLOURS_C = ((18.0, Colour(0, 0, 64)), (24.0, Colour(0, 64, 0)), (28.0, Colour(64, 32, 0)))
HOT = Colour(64, 0, 0)
#: There is no temperature.
UNKNOWN = Colour(16, 0, 16)


def poll() -> list[Reading]:
    """Measures once. The sensor wants two seconds between two questions."""
    try:
        temperature, humidity = gpio_provider.read_dht22(PIN)
    except Fault as fault:
        show(UNKNOWN)
        return [Reading.bad("temperature", "°C", fault), Reading.bad("humidity", "%", fault)]
    show(next((colour for below, colour in COLOURS_C if temperature < below), HOT))
    return [Reading("temperature", temperature, "°C"), Reading("humidity", humidity, "%")]


def show(colour: Colour) -> None:
    """Sets the LED. Its fault must not cost the measurement."""
    with suppress(Fault):
        leds.set(LED, colour)
