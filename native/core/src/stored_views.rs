//! Whether the core knows the views and the private zones as the store has them.  If not, a zone
//! may be private without the core knowing, so Python answers (`Answering._follow_private_zones`).

use crate::data_file::Damage;
use crate::snapshot::Snapshot;
use crate::store::Store;

/// The setting as Python has seen it last.
#[derive(Default)]
pub struct StoredViews {
    value: [Option<Vec<u8>>; 2],
    /// The transaction that was looked at last, and whether it has that value.
    checked: Option<(u64, bool)>,
}

impl StoredViews {
    /// The views and the private zones have the versions in *value*; None is their default.
    pub fn new(value: [Option<Vec<u8>>; 2]) -> Self {
        StoredViews { value, checked: None }
    }

    /// Look again: there is another store.
    pub fn forget_store(&mut self) {
        self.checked = None;
    }

    /// Say whether the revision that is read from *store* has the same value.
    #[inline]
    pub fn is_current(&mut self, store: &Store) -> bool {
        match self.checked {
            Some((number, is_current)) if number == store.number() => is_current,
            _ => {
                let Some(snapshot) = store.snapshot() else { return true };
                let value = self.value.each_ref().map(Option::as_deref);
                let is_current = read(&snapshot).is_ok_and(|found| found == value);
                self.checked = Some((store.number(), is_current));
                is_current
            }
        }
    }
}

fn read<'a>(snapshot: &Snapshot<'a>) -> Result<[Option<&'a [u8]>; 2], Damage> {
    let table = snapshot.table(b"kv")?;
    Ok([snapshot.get(&table, b"sviews")?, snapshot.get(&table, b"pprivate")?])
}
