"""The list of verbs in ``dns-node ctl --help``.

Made by `scripts/generate` from the declarations of all features, whose imports are slow.
"""

from typing import Final

OVERVIEW: Final = """\
Examples
  ADD: www.example.com A 192.0.2.1  add a record; REMOVE: removes one
  SEARCH www                        find records
  UNDO [REVISION]                   reverse a change; ctl needs the number
  SETUP                             block ads, host zones, or import a server
Verbs
  Records   ADD: REMOVE: REPLACE: HIDE COMMENT SHOW SEARCH POOL
  Zones     LOAD RELOAD ZONE REVERSE EXPORT PLAN APPLY DELEGATE RETRANSFER
            APPROVE DNSSEC CHECK
  History   BEGIN COMMIT ABORT HISTORY UNDO SCHEDULE
  Blocking  VIEW LAN DEVICE BLOCK ALLOW LIST BLOCKING SERVICE POLICY
  Resolver  LOCAL ROUTE WHY QUERIES FLUSH CACHE NTA UPSTREAMS
  Access    ROLL-COOKIES CERTIFICATE ROTATE-KEY KEY-EXPORTED ACCOUNT KERBEROS
            LOGIN LOGINS
  Cluster   SETUP STATUS MEMBER REVOKE-TOKENS MOVE-LEADER KV SETTINGS WEBHOOK
  Console   HELP QUIT

HELP all says what each verb does.
HELP VERB shows forms and examples; HELP WORD searches. Tab completes words.
Verbs can be in lower case. Add dry-run to a change to see what it would do."""
