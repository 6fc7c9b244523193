//! What a snapshot keeps from one query to the next shows no client another view.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use dns_node_core::{respond, Client, Decision, Scratch, Settings, Snapshot, Store, Transport};

fn answer(query: &[u8], view: &Snapshot<'_>, host: u8, settings: &Settings) -> Vec<u8> {
    let address = IpAddr::V4(Ipv4Addr::new(127, 0, 0, host));
    let client = Client::new(address, 4000, Transport::Udp);
    let (mut scratch, mut out) = (Scratch::default(), [0; 1232]);
    match respond(query, Some(view), &client, 0.0, settings, &mut scratch, &mut out) {
        Decision::Reply(size) => out[..size].to_vec(),
        _ => Vec::new(),
    }
}

#[test]
fn clients_of_several_views_get_from_one_snapshot_what_they_get_from_their_own() {
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("../fuzz");
    let path = std::env::temp_dir().join(format!("dns-node-views-{}", std::process::id()));
    std::fs::create_dir_all(&path).expect("a directory");
    std::fs::copy(kept.join("store/data.mdb"), path.join("data.mdb")).expect("a store");
    let pack = std::fs::read(kept.join("queries.pack")).expect("the queries");
    let store = Store::open(&path).expect("a store");
    let mut settings = Settings::default();
    settings.config.views =
        serde_json::from_str(include_str!("../../fuzz/views.json")).expect("views");
    let shared = store.snapshot().expect("a revision");
    let (mut rest, mut differing) = (&pack[..], 0);
    while let [high, low, behind @ ..] = rest {
        let (input, behind) = behind.split_at(usize::from(*high) << 8 | usize::from(*low));
        rest = behind;
        let Some(query) = input.get(1..) else { continue };
        let replies = [1, 2, 3].map(|host| {
            let alone = answer(query, &store.snapshot().expect("a revision"), host, &settings);
            assert_eq!(answer(query, &shared, host, &settings), alone);
            alone
        });
        differing += usize::from(replies[0] != replies[1] || replies[1] != replies[2]);
    }
    std::fs::remove_dir_all(&path).expect("the directory");
    assert!(differing > 300, "{differing} queries get replies that differ by view");
}
