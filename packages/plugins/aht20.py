"""The AHT20 at the I2C address 0x38: temperature and humidity.

Its commands and formulas were checked against two drivers: libdriver/aht20, and
anglerud/aht20-driver.
"""

from althing.plugin import Broken, Fault, Reading, i2c

ADDRESS = 0x38

STATUS = b"\x71"
CALIBRATE = b"\xbe\x08\x00"
MEASURE = b"\xac\x33\x00"
CALIBRATING_MS = 10
MEASURING_MS = 85

#: Bits of the status.
BUSY = 0x80
CALIBRATED = 0x08

#: What the sensor is made for. Anything else is no measurement.
TEMPERATURE_C = (-40.0, 85.0)


def poll() -> list[Reading]:
    """Measures once."""
    try:
        temperature, humidity = measure()
    except Fault as fault:
        return [Reading.bad("temperature", "°C", fault), Reading.bad("humidity", "%", fault)]
    return [
        Reading("temperature", round(temperature, 2), "°C"),
        Reading("humidity", round(humidity, 2), "%"),
    ]


def measure() -> tuple[float, float]:
    """Degrees Celsius and percent."""
    if not i2c.write_read(ADDRESS, STATUS, 1)[0] & CALIBRATED:
        i2c.run(ADDRESS, [i2c.Write(CALIBRATE), i2c.Delay(CALIBRATING_MS)])
    data = i2c.run(ADDRESS, [i2c.Write(MEASURE), i2c.Delay(MEASURING_MS), i2c.Read(7)])
    if data[0] & BUSY:
        raise Broken("the sensor has not measured in time")
    if checksum(data[:6]) != data[6]:
        raise Broken("the checksum is wrong")
    # 20 bits each, in a row.
    both = int.from_bytes(data[1:6])
    humidity = (both >> 20) * 100 / (1 << 20)
    temperature = (both & 0xFFFFF) * 200 / (1 << 20) - 50
    if not TEMPERATURE_C[0] <= temperature <= TEMPERATURE_C[1]:
        raise Broken(f"the sensor gave {temperature:.1f} °C, which it cannot measure")
    return temperature, humidity


def checksum(data: bytes) -> int:
    """A CRC of 8 bits, with the polynomial 0x31."""
    crc = 0xFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc << 1 ^ (0x131 if crc & 0x80 else 0)
    return crc
