"""The features of a node.  This list is all that the node process knows about them."""

from typing import Final

from dns_node.features.accounts.feature import FEATURE as ACCOUNTS
from dns_node.features.alarms.feature import FEATURE as ALARMS
from dns_node.features.aliases.feature import FEATURE as ALIASES
from dns_node.features.backups.feature import FEATURE as BACKUPS
from dns_node.features.blocking.feature import FEATURE as BLOCKING
from dns_node.features.certificates.feature import FEATURE as CERTIFICATES
from dns_node.features.delegations.feature import FEATURE as DELEGATIONS
from dns_node.features.devices.feature import FEATURE as DEVICES
from dns_node.features.dnssec.feature import FEATURE as DNSSEC
from dns_node.features.history.feature import FEATURE as HISTORY
from dns_node.features.kerberos.feature import FEATURE as KERBEROS
from dns_node.features.key_values.feature import FEATURE as KEY_VALUES
from dns_node.features.local_names.feature import FEATURE as LOCAL_NAMES
from dns_node.features.members.feature import FEATURE as MEMBERS
from dns_node.features.monitoring.feature import FEATURE as MONITORING
from dns_node.features.plans.feature import FEATURE as PLANS
from dns_node.features.pools.feature import FEATURE as POOLS
from dns_node.features.records.feature import FEATURE as RECORDS
from dns_node.features.references.feature import FEATURE as REFERENCES
from dns_node.features.resolver.feature import FEATURE as RESOLVER
from dns_node.features.reverse.feature import FEATURE as REVERSE
from dns_node.features.schedule.feature import FEATURE as SCHEDULE
from dns_node.features.serving.feature import FEATURE as SERVING
from dns_node.features.settings import secondary_verb
from dns_node.features.settings.feature import FEATURE as SETTINGS
from dns_node.features.setup.feature import FEATURE as SETUP
from dns_node.features.statistics.feature import FEATURE as STATISTICS
from dns_node.features.storage.feature import FEATURE as STORAGE
from dns_node.features.transfers.feature import FEATURE as TRANSFERS
from dns_node.features.views.feature import FEATURE as VIEWS
from dns_node.features.zone_checks.feature import FEATURE as ZONE_CHECKS
from dns_node.features.zone_files.feature import FEATURE as ZONE_FILES
from dns_node.integrations.backends.feature import FEATURE as BACKENDS
from dns_node.integrations.directadmin.feature import FEATURE as DIRECTADMIN
from dns_node.integrations.importing.feature import FEATURE as IMPORTING
from dns_node.integrations.shared_cache.feature import FEATURE as SHARED_CACHE
from dns_node.interfaces.http.feature import FEATURE as HTTP
from dns_node.processes.node.interfaces import Listeners
from dns_node.service.features import Feature

FEATURES: Final = (
    ACCOUNTS,
    ALARMS,
    ALIASES,
    BACKUPS,
    BLOCKING,
    DELEGATIONS,
    CERTIFICATES,
    DEVICES,
    DNSSEC,
    HISTORY,
    KERBEROS,
    KEY_VALUES,
    LOCAL_NAMES,
    MONITORING,  # Before MEMBERS, whose alarms include the result of its disk check.
    MEMBERS,
    POOLS,
    RECORDS,
    RESOLVER,
    REVERSE,
    SCHEDULE,
    SERVING,
    SETTINGS,
    SETUP,
    STORAGE,
    TRANSFERS,
    VIEWS,
    REFERENCES,  # After VIEWS, whose rewrites may create zones.
    ZONE_CHECKS,
    ZONE_FILES,
    PLANS,
    Feature("secondary_verb", (secondary_verb,)),  # HELP lists it after the other forms of ZONE.
    BACKENDS,
    DIRECTADMIN,
    IMPORTING,
    SHARED_CACHE,
    STATISTICS,  # It writes to disk when it stops, so child processes are stopped first.
    HTTP,
    Feature("listeners", (Listeners,)),
)
"""Background tasks and hooks run in this order."""
