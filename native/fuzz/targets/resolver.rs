//! The resolver's fuzzers under libFuzzer. The first octet of an input selects one of them.
#![no_main]

use std::cell::RefCell;

use dns_node_fuzz::resolver::{fuzzers, Fuzzer};
use libfuzzer_sys::fuzz_target;

thread_local! {
    static FUZZERS: RefCell<Vec<Fuzzer>> = RefCell::new(fuzzers());
}

fuzz_target!(|input: &[u8]| FUZZERS.with_borrow_mut(|fuzzers| {
    if let [selector, rest @ ..] = input {
        let index = usize::from(*selector) % fuzzers.len();
        fuzzers[index].run(rest);
    }
}));
