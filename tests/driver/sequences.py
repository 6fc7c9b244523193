"""Sequences of steps that have shown a fault once, and that seeds rarely draw. Each step in them
must be accepted."""

from tests.driver.names import OUTSIDE_TARGET, POOL_MEMBERS
from tests.driver.step import CLOCKS, FAST, FAULTS, LARGE

POOL = f"{' '.join(POOL_MEMBERS)} check=tcp:80"
OFFICE_POOL = f"{' '.join(POOL_MEMBERS)} place=office check=tcp:80"
ALIAS = f"60 ALIAS {OUTSIDE_TARGET}. force"
SEQUENCES = {
    FAST: {
        "UNDO of a renaming also moves the records that the view has got since": """
            ADD: www.firm.example TXT a view=guests; VIEW rename guests guests2;
            ADD: www.shop.example TXT a view=guests2; ADD: db.firm.example TXT a view=guests2;
            undo 3 console""",
        "records that come back follow a view that was renamed since": f"""
            ADD: www.firm.example TXT a view=office; POOL add pool.firm.example {OFFICE_POOL};
            REMOVE: www.firm.example TXT view=office; VIEW rename office office2;
            roll_back firm.example 3; ZONE remove firm.example force; VIEW rename office2 office;
            undelete""",
        "UNDO takes a private zone from a view that was renamed since": """
            VIEW set office zones add shop.example; VIEW set guests zones add shop.example;
            VIEW rename guests guests2; undo 2 admin""",
        "UNDO leaves a zone private that a view has listed since": """
            ZONE unpublish shop.example; VIEW set office zones add shop.example; undo 2 console""",
        "PTR records in a private zone follow what a view inherits": """
            ADD: db.file.example A 10.0.0.5 view=office; ZONE add 0.10.in-addr.arpa force;
            REVERSE file.example on 10.0.0.0/8; VIEW add floor 10.8.1.0/24;
            VIEW set floor zones add 0.10.in-addr.arpa; rest; VIEW set floor within none force""",
        "a delegated zone of a signed parent keeps its own copy of the grants": """
            DNSSEC firm.example on; ADD: www.lab.firm.example TXT a; grant firm.example 10.9.0.20;
            DELEGATE lab.firm.example; undo 1 console; DELEGATE lab.firm.example;
            grant firm.example 192.0.2.54; ZONE remove lab.firm.example; undelete""",
        "a view's addresses stay with a pool that can't move": f"""
            POOL add pool.lab.firm.example {POOL}; DELEGATE lab.firm.example;
            ZONE remove lab.firm.example; POOL add pool.lab.firm.example {OFFICE_POOL}; undelete;
            DELEGATE lab.firm.example""",
        "a pool that the child has too leaves no addresses in the parent": f"""
            POOL add pool.lab.firm.example {POOL}; DELEGATE lab.firm.example;
            ZONE remove lab.firm.example; POOL add pool.lab.firm.example {POOL}; undelete;
            toggle_server 192.0.2.102; rest; DELEGATE lab.firm.example""",
        "a former owner loses a zone that is created again, and returns with its own": """
            DNSSEC shop.example on separate; ZONE remove shop.example force;
            ZONE add shop.example force; rest; undo 1 console; undelete""",
        "a zone that was deleted during a rollover returns with its views and pools": f"""
            DNSSEC firm.example on; DNSSEC firm.example roll; ADD: firm.example TXT a view=office;
            HIDE db.firm.example A view=office; POOL add pool.firm.example {OFFICE_POOL};
            ZONE remove firm.example force; undelete; toggle_server 192.0.2.101""",
        "addresses stay with an ALIAS that can't move": f"""
            ADD: db.lab.firm.example {ALIAS}; rest; ZONE add lab.firm.example force;
            ADD: db.lab.firm.example AAAA 2001:db8::1; DELEGATE lab.firm.example""",
        "an ALIAS in the child does not discard the parent's addresses": f"""
            ADD: db.lab.firm.example AAAA 2001:db8::1; ZONE add lab.firm.example force;
            ADD: db.lab.firm.example {ALIAS}; DELEGATE lab.firm.example""",
        "a hidden PTR record returns after its zone was split": """
            REVERSE firm.example on 10.0.0.0/8; ADD: www.firm.example A 10.0.0.1;
            HIDE www.firm.example A view=office; DELEGATE 0.10.in-addr.arpa; rest;
            REMOVE: www.firm.example A view=office""",
        "no DS record follows the keys of a public zone into a private one": """
            DELEGATE 0.10.in-addr.arpa; DNSSEC 10.in-addr.arpa on; DNSSEC 0.10.in-addr.arpa on;
            wait_hours 2; VIEW set office zones add 10.in-addr.arpa; DNSSEC 0.10.in-addr.arpa roll;
            wait_hours 2; wait_hours 2; wait_hours 2; ZONE publish 10.in-addr.arpa""",
        "UNDO of an ALIAS keeps the addresses that it has not replaced yet": f"""
            ADD: db.shop.example A 192.0.2.1; REPLACE: db.shop.example {ALIAS}; undo 1 console;
            rest; REPLACE: db.shop.example {ALIAS}; roll_back shop.example 2""",
        "a zone that is rolled back across its deletion gets its grants back": """
            ADD: www.shop.example TXT a; grant shop.example 10.9.0.20; ZONE remove shop.example;
            ZONE add shop.example force; roll_back shop.example 3""",
        "a name that is hidden only in the parent zone keeps the child's PTR records": """
            HIDE www.lab.firm.example ANY view=office; REVERSE firm.example on 192.0.2.0/24;
            ADD: www.lab.firm.example A 192.0.2.2; ZONE add lab.firm.example force;
            ADD: www.lab.firm.example A 192.0.2.1; REVERSE lab.firm.example on 192.0.2.0/24; rest;
            ADD: www.lab.firm.example A 192.0.2.2""",
        "UNDO of a new pool leaves its last answers if it had changed no address": f"""
            POOL add pool.shop.example {POOL}; POOL remove pool.shop.example;
            POOL add pool.shop.example {POOL}; toggle_server 192.0.2.101; rest; undo 1 console""",
        "UNDO removes a pool before it has put its addresses back": f"""
            POOL add pool.shop.example {POOL}; POOL remove pool.shop.example; undo 1 console;
            load shop.example; undo 2 console""",
        "UNDO of a load brings back the addresses of a pool that is gone": f"""
            POOL add pool.shop.example {OFFICE_POOL}; load shop.example; rest; undo 2 console;
            undo 2 console""",
        "a zone that is created again on the same day gets a new serial": """
            ZONE add 0.10.in-addr.arpa force; undo 1 console; REVERSE file.example on 10.0.0.0/8;
            ZONE add 0.10.in-addr.arpa force""",
        "a zone file gets a new $TTL after an address was replaced": """
            REPLACE: db.file.example 60 A 10.0.0.2; edit_file 60 10.0.0.1""",
    },
    CLOCKS: {
        "turning signing off under a slow clock does not prolong the wait of a rollover": """
            DNSSEC shop.example on; wait_hours 200; DNSSEC shop.example roll; back_up;
            set_clock 0 -5h running; restore 0; DNSSEC shop.example off; correct_clocks running""",
        "a zone that is delegated again after a restore continues its serials": """
            DELEGATE lab.firm.example; ZONE remove lab.firm.example; back_up; restart 40; restore 0;
            DELEGATE lab.firm.example""",
        "a restore overtakes the serials of a recovery": """
            back_up; lose_majority 20 recover; ADD: www.firm.example A 10.1.0.1; restore 0""",
        "serials stay ahead of the date after two long outages": """
            DNSSEC firm.example on; lose_majority 40 recover; back_up; restore 0;
            lose_majority 20 recover; DELEGATE lab.firm.example""",
        "a zone that is deleted at the restored revision returns with its delegation": """
            DELEGATE 0.10.in-addr.arpa; ZONE remove 0.10.in-addr.arpa; ADD: www.shop.example TXT a;
            DELEGATE 0.10.in-addr.arpa; back_up; restore 2; undelete""",
        "a deleted zone stays ahead of its last serial through recoveries and a restore": """
            load shop.example; ZONE remove shop.example; back_up; lose_majority 40 recover;
            lose_majority 40 recover; restore 0; lose_majority 3 recover; undelete""",
        "a zone that was signed when it was deleted is restored with its keys": """
            ADD: www.firm.example TXT a; DNSSEC firm.example on; ZONE remove firm.example force;
            back_up; restore 2""",
        "a zone that is deleted at the restored revision returns with the keys of a rollover": """
            DNSSEC shop.example on; wait_hours 2; ZONE remove shop.example force; undelete;
            DNSSEC shop.example roll; wait_hours 2; wait_hours 2; wait_hours 2; back_up; restore 2;
            undelete""",
        "a restore does not go back for a secondary server that is far behind": """
            toggle_secondary; ADD: x.file.example A 10.0.0.1; lose_majority 40 recover""",
        "a scheduled rollover waits for a secondary server": """
            DNSSEC shop.example on separate; wait_hours 2; DNSSEC shop.example lifetime 1d zsk;
            toggle_secondary; wait_hours 30; wait_hours 2; wait_hours 2; toggle_secondary; rest;
            wait_hours 2; wait_hours 2""",
        "a rollover survives clocks that jump, disagree and are corrected": """
            DNSSEC shop.example on separate; DNSSEC shop.example roll zsk;
            set_clock both +365d running; set_clock 0 -30d restart; wait_hours 2; wait_hours 2;
            correct_clocks restart; wait_hours 2""",
        "a zone from before a rollover is restored with the key that the registry has": """
            DNSSEC shop.example on; grant shop.example 192.0.2.53; ADD: www.shop.example TXT a;
            wait_hours 2; DNSSEC shop.example roll; wait_hours 2; wait_hours 2; wait_hours 2;
            wait_hours 2; back_up; restore 1; ZONE remove shop.example force; undelete""",
        "a backup that lacks the registry's key is restored with an alarm": """
            DNSSEC shop.example on; wait_hours 2; back_up; DNSSEC shop.example roll; wait_hours 2;
            wait_hours 2; wait_hours 2; restore 0""",
        "a rollover does not hide the false date of a new zone's DS record": """
            DNSSEC corp.example on separate; set_clock both +30d restart; set_clock 1 +5h restart;
            DNSSEC corp.example roll; correct_clocks restart""",
    },
    FAULTS: {
        "the node process restarts during a piped script": 4 * """
            pipe 0 300; crash 0 node 15; sleep 20;""",
        "a script is piped after the output was closed": "close_output 0; pipe 0 300",
        "an UPDATE equals an earlier one": 2 * """
            edit 0 update replace www.firm.example A 60 10.0.0.1;
            edit 0 update replace www.firm.example A 60 10.0.0.2;""",
        "a backup from before two recoveries is restored": "back_up; recover; recover; restore 0",
    },
    LARGE: {
        "many secondary zones are due all the time": "follow_primary 0 0 1200 10",
        "the disk fills up while secondary zones are checked": """
            follow_primary 0 0 50 10; rest; fill_disk 0 0; sleep 60; rest""",
    },
}  # fmt: skip
ON_THREE_NODES = {
    "zones are notified beside a dead primary while nodes restart": """
        follow_primary 0 0 300 86400; follow_primary 1 1 300 86400; rest; toggle_primary 0;
        restart 0 1; change_at_primary 1 300; restart 1 1""",
    "disks go back in time": "roll_back_disk 1; roll_back_disk 2",
}
