"""Registers extra record types with dnspython: ALIAS, and the obsolete RFC 1035 types that other
servers still load.

The names embedded in the obsolete types are lower case in canonical form (RFC 4034 section 6.2), so
dnspython's opaque handling of unknown types (RFC 3597) is not sufficient for them.
"""

from typing import Final

import dns.immutable
import dns.rdata
import dns.rdtypes.ANY.RP
import dns.rdtypes.nsbase

from dns_node.wire.rrtypes import ALIAS, MB, MD, MF, MG, MINFO, MR, TYPES

REPLACED_BY_MX: Final = frozenset((MD, MF))
"""Types that must be rejected or converted to MX (RFC 1035 sections 3.3.4 and 3.3.5)."""


@dns.immutable.immutable
class _Alias(dns.rdtypes.nsbase.UncompressedNS):
    """The non-standard ALIAS record: a target name whose addresses are served at the owner name.
    It is allowed at the zone apex."""


@dns.immutable.immutable
class _OneName(dns.rdtypes.nsbase.NSBase):
    """The rdata of MB, MG and MR records: one name (RFC 1035 sections 3.3.3, 3.3.6 and 3.3.8)."""


@dns.immutable.immutable
class _TwoNames(dns.rdtypes.ANY.RP.RP):
    """The rdata of an MINFO record: two mailbox names (RFC 1035 section 3.3.7)."""


OBSOLETE: Final = {MB: _OneName, MG: _OneName, MR: _OneName, MINFO: _TwoNames}

for _code, _class in {**OBSOLETE, ALIAS: _Alias}.items():
    dns.rdata.register_type(_class, _code, TYPES[_code].name, _code == ALIAS)
