"""The actions that the model test does not call, by route or name, under the reason for that."""

LEFT_OUT = {
    "They manage credentials and sessions, and touch no zone and no rule.": (
        "GET /v1/session", "POST /v1/session", "DELETE /v1/session", "POST /v1/session/link",
        "GET /v1/session/openid", "POST /v1/session/openid", "PUT /v1/session/openid",
        "POST /v1/session/totp", "PUT /v1/session/totp", "DELETE /v1/session/totp",
        "PUT /v1/session/password", "POST /v1/accounts/{name}/login-link", "login", "renew_token",
    ),
    "They change nothing, and need a right for the whole cluster, which no limited account has.": (
        "GET /v1/accounts", "show_account", "GET /v1/kerberos", "GET /v1/debug/profile",
        "GET /metrics", "GET /v1/members", "show_member",
        "GET /v1/setting-topics", "GET /v1/setting-authors", "GET /v1/stats",
        "GET /v1/statistics", "GET /v1/queries", "GET /v1/queries/csv", "GET /v1/backends",
        "GET /v1/secondaries", "GET /v1/certificate", "show_view", "history", "zones",
        "GET /v1/blocking/family", "GET /v1/statistics/blocks",
    ),
    "It needs zones of DirectAdmin, which the model does not have.": ("hand_over_zones",),
    "They are other forms of actions that take part.": (
        "search_everywhere",
        "GET /v1/dnssec", "list_wanted", "show", "list_shown", "export", "export_settings",
        "PUT /v1/accounts/{name}",
    ),
    "They change nothing, and return fixed content, defaults, or the caller's own input.": (
        "GET /", "GET /page.js", "GET /openid", "GET /v1/openapi.json", "GET /health/live",
        "GET /health/ready", "GET /v1/name-servers", "POST /v1/read/zone",
        "POST /v1/read/replacement", "POST /v1/read/display", "GET /v1/jobs", "GET /v1/jobs/{id}",
        "GET /manual/index.html", "GET /manual/tutorials/{name}", "GET /manual/guides/{name}",
        "GET /manual/reference/{name}", "GET /manual/development/{name}",
        "GET /manual/assets/{name}", "GET /manual/search/{name}",
    ),
    "They list entries; the test checks answers, and the report of each device's rules.": (
        "GET /v1/blocking/catalog", "GET /v1/blocking/services",
        "GET /v1/devices", "show_device", "GET /v1/local-names", "show_local_name",
        "GET /v1/entries",
    ),
    "They set the contents of lists or the form of a blocked answer, not who is blocked.": (
        "PUT /v1/block-lists/{zone}", "POST /v1/blocking/lists/update", "POST /v1/blocking/mode",
    ),
    "They control how names are resolved, which the oracle does not model.": (
        "GET /v1/resolver/cache",
        "dump_cache", "load_cache", "GET /v1/resolver/upstreams", "GET /v1/resolver/policy",
        "POST /v1/resolver/policy/update", "POST /v1/resolver/trials", "POST /v1/resolver/flush",
        "GET /v1/resolver/negative-trust-anchors", "PUT /v1/resolver/negative-trust-anchors/{name}",
        "DELETE /v1/resolver/negative-trust-anchors/{name}", "show_routes", "change_route",
        "GET /v1/domain-sets/{name}", "PATCH /v1/domain-sets/{name}",
    ),
    "They set up the resolver for the networks of a real machine.": (
        "GET /v1/setup", "GET /v1/setup/refused", "POST /v1/setup/ads", "POST /v1/setup/allow",
        "POST /v1/setup/ignore", "GET /v1/lan",
    ),
    "Nothing is derived from the key-value store.": (
        "change_key", "GET /v1/keys/{key}", "PUT /v1/keys/{key}", "DELETE /v1/keys/{key}",
    ),
    "They manage members and their secrets; tests/simulation and tests/end_to_end cover them.": (
        "DELETE /v1/members/{id}", "roll_cookies",
        "DELETE /v1/join-tokens", "note_key_export", "POST /v1/cluster-key/rotate",
    ),
    "They manage backup files; the steps run `dns-node backup` and `restore`.": (
        "POST /v1/backups", "GET /v1/backups", "GET /v1/backups/{name}",
        "DELETE /v1/backups/{name}",
    ),
    "They need servers that the test does not play, or an open connection.": (
        "PUT /v1/certificate", "DELETE /v1/certificate", "POST /v1/certificate/renew",
        "POST /v1/certificate/account-key", "GET /v1/copied-zones", "POST /v1/imports",
        "POST /v1/copied-zones/{zone}/retransfer", "POST /v1/zones/{zone}/check", "GET /v1/events",
        "POST /v1/alarms/test", "DELETE /v1/zones/{zone}/primaries",
        "PUT /v1/zones/{zone}/primaries", "add_secondary_zone",
        "POST /v1/held-removals/{id}/approve",
    ),
    "The oracle knows neither state; tests/features/records/test_zone_states.py covers them.": (
        "PUT /v1/zones/{zone}/suspension", "DELETE /v1/zones/{zone}/suspension",
        "PUT /v1/zones/{zone}/lowered-ttls", "DELETE /v1/zones/{zone}/lowered-ttls",
    ),
    "The oracle has it only through views; tests/features/views/test_zone_privacy.py covers it.": (
        "PUT /v1/zones/{zone}/privacy",
    ),
    "Acknowledged findings affect only checks and their alarms.": (
        "GET /v1/zones/{zone}/check/acknowledged", "PUT /v1/zones/{zone}/check/acknowledged/{id}",
        "DELETE /v1/zones/{zone}/check/acknowledged/{id}",
    ),
    "It merges a file's edits with other edits, which the oracle does not model.": (
        "reload", "list_conflicts", "resolve_conflicts",
    ),
}  # fmt: skip
