//! Whether the core knows the setting `views` as the store has it.  If not, a zone may be private
//! without the core knowing, so Python answers (`Answering._follow_private_zones`).

use crate::data_file::Damage;
use crate::snapshot::Snapshot;
use crate::store::Store;

/// The setting as Python has seen it last.
#[derive(Default)]
pub struct StoredViews {
    value: Option<Vec<u8>>,
    /// The transaction that was looked at last, and whether it has that value.
    checked: Option<(u64, bool)>,
}

impl StoredViews {
    /// The setting has this *value*; None is its default.
    pub fn new(value: Option<&[u8]>) -> Self {
        StoredViews { value: value.map(<[u8]>::to_vec), checked: None }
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
                let is_current = read(&snapshot).is_ok_and(|found| found == self.value.as_deref());
                self.checked = Some((store.number(), is_current));
                is_current
            }
        }
    }
}

fn read<'a>(snapshot: &Snapshot<'a>) -> Result<Option<&'a [u8]>, Damage> {
    snapshot.get(&snapshot.table(b"kv")?, b"sviews")
}
