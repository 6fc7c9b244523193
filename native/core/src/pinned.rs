//! A revision of the store that another reader in this process holds.
//!
//! A process that opens the store with py-lmdb must not open it here too (`store` says why).  But
//! the data file alone has no locks: as long as py-lmdb's transaction is live, its pages can be read
//! through a map of our own.
#![allow(unsafe_code)]

use std::fs::File;
use std::path::Path;
use std::sync::atomic::{fence, Ordering};

use crate::data_file::{Damage, DataFile, Pages, META_WORDS};
use crate::page::Row;
use crate::tree::Tree;

/// The table `names` at the revision that somebody else holds.
pub struct PinnedNames {
    file: DataFile,
    last_page: u64,
    main: Tree,
    names: Tree,
}

// SAFETY: the map is read-only and belongs to this value alone; its pages may be read from anywhere.
unsafe impl Send for PinnedNames {}
// SAFETY: as above; nothing here changes behind a shared reference.
unsafe impl Sync for PinnedNames {}

impl PinnedNames {
    /// Map the environment in the directory *path* to read what LMDB's transaction *number* sees,
    /// which the caller keeps open until this is dropped.  None when others have committed since:
    /// then its root may be overwritten.
    pub fn open(path: &Path, number: u64) -> Result<Option<PinnedNames>, String> {
        let file = File::open(path.join("data.mdb")).map_err(|error| error.to_string())?;
        let file = DataFile::map(&file)?;
        let words = file.meta_page(number & 1);
        fence(Ordering::Acquire);
        // The two meta pages are written in turn, so nobody writes this one while the other is older.
        let is_last = file.meta_page(!number & 1)[META_WORDS - 1] < number;
        if words[META_WORDS - 1] != number || !is_last {
            return Ok(None);
        }
        let main = Tree::main(&words);
        let mut found = PinnedNames { file, last_page: words[15], main, names: Tree::default() };
        let names = main.table(found.pages(), b"names");
        found.names = names.map_err(|damage| damage.to_string())?;
        Ok(Some(found))
    }

    fn pages(&self) -> Pages<'_> {
        // SAFETY: the caller of `open` holds the transaction.  If it did not, pages could change
        // while they are read, as those that only a damaged tree names (`Pages::run`).
        unsafe { self.file.pages(self.last_page) }
    }

    /// Compare the rows whose keys have *prefix* with their checksums, which are stored under *tag*
    /// (see `dns_node.store.checksums`).
    pub fn verify(&self, prefix: &[u8], tag: &[u8]) -> Result<(), Damage> {
        let tagged = [tag, prefix].concat();
        let mut sums = self.main.table(self.pages(), b"checksums")?.seek(self.pages(), &tagged)?;
        let mut rows = self.names.seek(self.pages(), prefix)?;
        loop {
            let row = rows.next()?.filter(|row| row.key.starts_with(prefix));
            let sum = sums.next()?.filter(|sum| sum.key.starts_with(&tagged));
            match (row, sum) {
                (None, None) => return Ok(()),
                (Some(row), Some(sum))
                    if row.key == &sum.key[tag.len()..]
                        && sum.value == crc32fast::hash(row.value).to_be_bytes() => {}
                _ => return Err(Damage("the checksum of a row")),
            }
        }
    }

    /// Call *take* with each row from *key* on until it returns false.
    pub fn read(
        &self,
        key: &[u8],
        mut take: impl FnMut(Row<'_>) -> Result<bool, Damage>,
    ) -> Result<(), Damage> {
        let mut seat = self.names.seek(self.pages(), key)?;
        while let Some(row) = seat.next()? {
            if !take(row)? {
                break;
            }
        }
        Ok(())
    }
}
