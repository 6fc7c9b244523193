//! Fuzzers for everything that the resolver parses.

mod cache_entries;
mod responses;
mod rule_tables;
mod seeds;
mod steps;
mod validation;

/// Panics if an invariant is broken for an input. Returns whether the core accepted the input.
type Check = Box<dyn FnMut(&[u8]) -> bool>;

/// The seeds and the invariants for one kind of input.
pub struct Fuzzer {
    /// The kind of input, in the plural.
    pub name: &'static str,
    /// Valid inputs to mutate.
    pub seeds: Vec<Vec<u8>>,
    /// The number of inputs that the core has accepted.
    pub accepted: u64,
    check: Check,
}

impl Fuzzer {
    fn new(name: &'static str, seeds: Vec<Vec<u8>>, mut check: Check) -> Self {
        // Mutations of rejected seeds would test very little.
        for seed in &seeds {
            let hint = "if the format has changed, run `python -m tests.model.make_fuzz_seeds`";
            assert!(check(seed), "{name}: the seed {} is rejected; {hint}", seed.escape_ascii());
        }
        Fuzzer { name, seeds, accepted: 0, check }
    }

    /// Pass *input* to the core, and panic if an invariant is broken.
    pub fn run(&mut self, input: &[u8]) {
        self.accepted += u64::from((self.check)(input));
    }
}

/// Return all fuzzers.
pub fn fuzzers() -> Vec<Fuzzer> {
    vec![
        Fuzzer::new("responses", responses::seeds(), Box::new(responses::checker())),
        Fuzzer::new("signed responses", validation::seeds(), Box::new(validation::checker())),
        Fuzzer::new("cache entries", cache_entries::seeds(), Box::new(cache_entries::checker())),
        Fuzzer::new("rule tables", rule_tables::seeds(), Box::new(rule_tables::checker())),
    ]
}
