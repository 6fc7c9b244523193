"""Declares the components of the Kerberos feature."""

from dns_node.features.kerberos import actions
from dns_node.features.kerberos.actions import KerberosActions
from dns_node.features.kerberos.service import KerberosService
from dns_node.service.features import Feature

FEATURE = Feature("kerberos", (actions, KerberosService, KerberosActions))
