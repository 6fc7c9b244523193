"""Content negotiation with the Accept and Accept-Encoding headers (RFC 9110 section 12.5)."""


def quality(header: str, *names: str) -> float:
    """Return the quality value (0 to 1) of the first of *names* that *header* lists; 0 if it lists
    none of them."""
    listed: dict[str, float] = {}
    for item in header.split(","):
        name, *parameters = (part.strip().lower() for part in item.split(";"))
        weights = [part[2:] for part in parameters if part.startswith("q=")]
        weight = _weight(weights[0]) if weights else 1.0
        listed[name] = max(weight, listed.get(name, 0.0))  # it may list several versions
    return next((listed[name] for name in names if name in listed), 0.0)


def _weight(text: str) -> float:
    try:
        return min(1.0, max(0.0, float(text)))
    except ValueError:
        return 0.0


def prefers_gzip(accept_encoding: str) -> bool:
    """Return whether to gzip the reply. False without the header, as the client may not support
    it."""
    wanted = quality(accept_encoding, "gzip", "x-gzip", "*")
    return wanted > 0 and wanted >= quality(accept_encoding, "identity")


def prefers_openmetrics(accept: str) -> bool:
    """Return whether to send metrics as OpenMetrics, and not in the classic text format, which
    every program reads."""
    wanted = quality(accept, "application/openmetrics-text")
    return wanted > 0 and wanted >= quality(accept, "text/plain")
