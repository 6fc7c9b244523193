"""The small zones of a hoster's customers."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

FOLDER_ZONES = 10_000


def records(zone: str, refresh_s: int = 3600) -> list[tuple[str, str, str]]:
    """Return the name, type and data of the ten records of *zone*. Names have no final dot."""
    host = 1 + sum(zone.encode()) % 250
    timers = f"{refresh_s} {min(refresh_s, 600)} 1209600 300"
    return [
        (zone, "SOA", f"ns1.example.net. hostmaster.example.net. 1 {timers}"),
        (zone, "NS", "ns1.example.net."),
        (zone, "NS", "ns2.example.net."),
        (zone, "A", f"192.0.2.{host}"),
        (zone, "AAAA", f"2001:db8::{host}"),
        (zone, "MX", f"10 mail.{zone}."),
        (zone, "TXT", '"v=spf1 mx -all"'),
        (f"_dmarc.{zone}", "TXT", '"v=DMARC1; p=reject"'),
        (f"mail.{zone}", "A", f"198.51.100.{host}"),
        (f"www.{zone}", "CNAME", f"{zone}."),
    ]


def zone_text(zone: str, refresh_s: int = 3600) -> str:
    """Return the zone file of *zone*."""
    rows = records(zone, refresh_s)
    return "".join(f"{name}. 3600 IN {rrtype} {data}\n" for name, rrtype, data in rows)


@dataclass(frozen=True)
class Customers:
    """*count* zones below *domain*, whose files are in numbered folders of *directory*."""

    directory: Path
    count: int
    domain: str = "example"
    refresh_s: int = 3600

    @property
    def catalog(self) -> str:
        """The name of the catalog zone that lists them."""
        return f"catalog.{self.domain}"

    def name(self, number: int) -> str:
        """Return the name of one zone."""
        return f"customer{number}.{self.domain}"

    def names(self, most: int | None = None) -> list[str]:
        """Return the names of all zones, or of about *most* that are evenly spread."""
        step = max(1, self.count // (most or self.count))
        return [self.name(number) for number in range(self.count - 1, -1, -step)]

    def files(self) -> Iterator[tuple[str, Path]]:
        """Yield the name and the file of each zone."""
        for number in range(self.count):
            zone = self.name(number)
            yield zone, self.directory / f"{number // FOLDER_ZONES:04d}/{zone}.zone"

    def write(self) -> Customers:
        """Write the zone files, and return this object."""
        for number, (zone, path) in enumerate(self.files()):
            if number % FOLDER_ZONES == 0:
                path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(zone_text(zone, self.refresh_s))
        return self
