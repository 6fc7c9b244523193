"""Declares the components of the accounts feature."""

from dns_node.features.accounts import (
    actions,
    last_administrator,
    login_list,
    missing_zones,
    sessions,
    verbs,
)
from dns_node.features.accounts.actions import AccountActions
from dns_node.features.accounts.automation_token import AutomationToken
from dns_node.features.accounts.first_administrator import FirstAdministrator
from dns_node.features.accounts.links import Links
from dns_node.features.accounts.login_list import LoginList
from dns_node.features.accounts.logins import Logins
from dns_node.features.accounts.open_sessions import OpenSessions
from dns_node.features.accounts.openid import actions as openid_actions
from dns_node.features.accounts.openid.actions import ProviderActions
from dns_node.features.accounts.openid.flow import ProviderLogins
from dns_node.features.accounts.sessions import SessionActions
from dns_node.features.accounts.verbs import LoginLinks
from dns_node.service.features import Feature

FEATURE = Feature(
    "accounts",
    (
        actions,
        openid_actions,
        sessions,
        verbs,
        login_list,
        last_administrator,
        missing_zones,
        FirstAdministrator,
        AutomationToken,
        OpenSessions,
        Logins,
        LoginList,
        ProviderLogins,
        AccountActions,
        SessionActions,
        Links,
        ProviderActions,
        LoginLinks,
    ),
)
