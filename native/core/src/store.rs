//! The store as a worker reads it: LMDB keeps the revision, its pages are read in place.
//!
//! **Who opens the environment.**  In a worker with the native core this is the only code that
//! opens the store; what the Python definition needs for a punt goes through `Snapshot` too.  Two
//! LMDB libraries (py-lmdb brings its own) must never hold one environment open in one process:
//! the POSIX record locks on `lock.mdb`, by which others see that a reader's process lives, belong
//! to the process and end when *any* descriptor of that file is closed.  After a generation switch
//! in one library, the other's reader slots would pass for those of a dead process, be cleared by
//! the next `reader_check`, and their pages be written over while they are read.  For the same
//! reason `Store::open` refuses a directory that this process has open already.
//!
//! **What LMDB does here** is to hold a slot of the reader table: as long as a read transaction
//! has one, no page that it can reach is written again.  The search itself is in `tree`: LMDB's
//! cursors cost more than all the rest of an answer.  The file format (data version 1, which
//! `mdb_env_open` checks) is read through a second, read-only map of the data file (`data_file`).
//! That file has no locks that closing a descriptor could lose.
//!
//! **Both maps follow the file** as it grows.  They are replaced only in `renew`, when nothing
//! borrows a page.
#![allow(unsafe_code)]

use std::ffi::{CStr, CString};
use std::fs::File;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{fence, Ordering};
use std::sync::Mutex;
use std::{fmt, ptr};

use lmdb_sys as ffi;

use crate::data_file::{Damage, DataFile, Pages, META_WORDS, SPARE_OCTETS};
use crate::snapshot::Snapshot;
use crate::tree::Tree;

/// The newest schema of rows that this release reads (`dns_node.store.layout.STORE_SCHEMA`).
pub const SCHEMA: u16 = 21;

/// How often a revision is asked for again that was overtaken while it was taken.
const RENEWALS_MAX: usize = 1000;

/// The store can't be read; the text says why.
#[derive(Debug, Clone)]
pub struct StoreError(pub String);

impl fmt::Display for StoreError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for StoreError {}

/// The environments (device, inode of the data file) that this process has open.
static OPEN: Mutex<Vec<(u64, u64)>> = Mutex::new(Vec::new());

/// An open store generation and one reader of it, which is moved to the newest revision by
/// `renew`.  One thread uses it at a time.
pub struct Store {
    environment: *mut ffi::MDB_env,
    transaction: *mut ffi::MDB_txn,
    file: DataFile,
    path: PathBuf,
    identity: (u64, u64),
    is_reading: bool,
    /// LMDB could not replace its map and has none: no transaction may begin.
    is_unmapped: bool,
    revision: Revision,
}

/// What a read transaction sees: the trees of one committed LMDB transaction.
#[derive(Clone, Copy, Default)]
struct Revision {
    number: u64,
    last_page: u64,
    tables: Tree,
    names: Tree,
    zones: Tree,
}

// SAFETY: with MDB_NOTLS a read transaction belongs to its handle, not to a thread; the handles
// and the map are used through `&mut self` or under a borrow of the whole, so by one thread.
unsafe impl Send for Store {}

impl Store {
    /// Open the environment in the directory *path* read-only, and renew once.
    pub fn open(path: &Path) -> Result<Store, StoreError> {
        let complain =
            |why: String| StoreError(format!("cannot open the store {}: {why}.", path.display()));
        let file =
            File::open(path.join("data.mdb")).map_err(|error| complain(error.to_string()))?;
        let facts = file.metadata().map_err(|error| complain(error.to_string()))?;
        let identity = (facts.dev(), facts.ino());
        {
            let mut open = OPEN.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
            if open.contains(&identity) {
                return Err(complain("this process has it open already".to_string()));
            }
            open.push(identity);
        }
        let opened = Store::open_environment(path, &file, identity);
        if opened.is_err() {
            forget(identity);
        }
        let mut store = opened.map_err(complain)?;
        store.renew()?;
        match store.schema() {
            Some(1..=SCHEMA) => Ok(store),
            found => Err(complain(format!(
                "it has schema {found:?}, and {SCHEMA} is what this release reads"
            ))),
        }
    }

    fn open_environment(path: &Path, file: &File, identity: (u64, u64)) -> Result<Store, String> {
        let text = CString::new(path.as_os_str().as_bytes()).map_err(|error| error.to_string())?;
        let length = file.metadata().map_err(|error| error.to_string())?.len() as usize;
        let mut environment = ptr::null_mut();
        let mut transaction = ptr::null_mut();
        // SAFETY: LMDB's own order of calls: create, open, begin; an environment that was created
        // is closed on every way out.  The pointers are to locals that outlive the calls.
        unsafe {
            check(ffi::mdb_env_create(&mut environment))?;
            let flags = ffi::MDB_RDONLY | ffi::MDB_NOTLS;
            // Without a size, LMDB would take that in the header: 1 TiB in files of older releases.
            let opened = check(ffi::mdb_env_set_mapsize(environment, length + SPARE_OCTETS))
                .and_then(|()| check(ffi::mdb_env_open(environment, text.as_ptr(), flags, 0o600)))
                .and_then(|()| {
                    check(ffi::mdb_txn_begin(
                        environment,
                        ptr::null_mut(),
                        ffi::MDB_RDONLY,
                        &mut transaction,
                    ))
                });
            if let Err(why) = opened {
                ffi::mdb_env_close(environment);
                return Err(why);
            }
            ffi::mdb_txn_reset(transaction);
        }
        let file = match DataFile::map(file) {
            Ok(file) => file,
            Err(why) => {
                // SAFETY: both were opened above and are used by nobody.
                unsafe {
                    ffi::mdb_txn_abort(transaction);
                    ffi::mdb_env_close(environment);
                }
                return Err(why);
            }
        };
        Ok(Store {
            environment,
            transaction,
            file,
            path: path.to_path_buf(),
            identity,
            is_reading: false,
            is_unmapped: false,
            revision: Revision::default(),
        })
    }

    /// The directory of the environment.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The number of the LMDB transaction that is read: equal numbers are equal contents.
    pub fn number(&self) -> u64 {
        self.revision.number
    }

    /// See the newest revision from here on.
    pub fn renew(&mut self) -> Result<(), StoreError> {
        for _ in 0..RENEWALS_MAX {
            let number = self.begin()?;
            if number == self.revision.number {
                return Ok(());
            }
            // The two meta pages are written in turn, and this one again only when the next
            // revision is complete and everyone sees it.  So the copy is clean when the other page
            // is still older than this one, or when nothing newer is to be seen after the copy.
            let words = self.file.meta_page(number & 1);
            fence(Ordering::Acquire);
            let is_last = self.file.meta_page(!number & 1)[META_WORDS - 1] < number;
            if words[META_WORDS - 1] == number && (is_last || self.begin()? == number) {
                if let Err(error) = self.file.cover(words[15]) {
                    self.reset();
                    return Err(self.unreadable(&error.to_string()));
                }
                return self.take(number, &words).map_err(|damage| {
                    self.reset();
                    StoreError(format!("the store {} is damaged: {damage}.", self.path.display()))
                });
            }
        }
        self.reset();
        let path = self.path.display();
        Err(StoreError(format!("the store {path} changes faster than it can be read.")))
    }

    /// Begin to read the newest LMDB transaction; return its number.
    fn begin(&mut self) -> Result<u64, StoreError> {
        self.reset();
        for _ in 0..RENEWALS_MAX {
            if self.is_unmapped {
                break;
            }
            // SAFETY: the transaction was begun by `open` and has been reset, or has failed to renew.
            let code = unsafe { ffi::mdb_txn_renew(self.transaction) };
            if code == ffi::MDB_MAP_RESIZED {
                self.is_unmapped = self.grow().is_err();
                continue;
            }
            check(code).map_err(|why| self.unreadable(&why))?;
            self.is_reading = true;
            // SAFETY: the transaction is live.
            return Ok(unsafe { ffi::mdb_txn_id(self.transaction) } as u64);
        }
        Err(self.unreadable("it does not fit into the address space"))
    }

    /// Replace LMDB's map with one that holds the newest revision.
    #[cold]
    fn grow(&mut self) -> Result<(), String> {
        // SAFETY: the environment has a map and no live transaction; zeros are a valid `MDB_envinfo`.
        unsafe {
            let mut facts: ffi::MDB_envinfo = std::mem::zeroed();
            check(ffi::mdb_env_info(self.environment, &mut facts))?;
            let used = self.file.octets_up_to(facts.me_last_pgno as u64);
            check(ffi::mdb_env_set_mapsize(self.environment, used.saturating_add(SPARE_OCTETS)))
        }
    }

    fn unreadable(&self, why: &str) -> StoreError {
        StoreError(format!("cannot read the store {}: {why}.", self.path.display()))
    }

    fn take(&mut self, number: u64, words: &[u64; META_WORDS]) -> Result<(), Damage> {
        let fresh = Revision {
            number,
            last_page: words[15],
            tables: Tree::main(words),
            ..Revision::default()
        };
        self.revision = Revision { number: 0, ..fresh };
        let pages = self.pages();
        let names = fresh.tables.table(pages, b"names")?;
        let zones = fresh.tables.table(pages, b"zones")?;
        self.revision = Revision { names, zones, ..fresh };
        Ok(())
    }

    /// Let go of the pages of the revision, so that an idle worker pins none.
    pub fn reset(&mut self) {
        if self.is_reading {
            self.is_reading = false;
            // SAFETY: the transaction is live; no slice of its pages is: they borrow `self`.
            unsafe { ffi::mdb_txn_reset(self.transaction) };
        }
    }

    /// The revision that was renewed to last, None after `reset`.
    pub fn snapshot(&self) -> Option<Snapshot<'_>> {
        self.is_reading.then(|| {
            Snapshot::new(
                self.pages(),
                self.revision.tables,
                self.revision.names,
                self.revision.zones,
            )
        })
    }

    fn pages(&self) -> Pages<'_> {
        debug_assert!(self.is_reading);
        // SAFETY: the read transaction is live until `reset`, which needs `&mut`.
        unsafe { self.file.pages(self.revision.last_page) }
    }

    fn schema(&self) -> Option<u16> {
        let snapshot = self.snapshot()?;
        let state = snapshot.table(b"meta").ok()?.get(self.pages(), b"state").ok()??;
        Some(u16::from_be_bytes([*state.first()?, *state.get(1)?]))
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        // SAFETY: both were opened by `open`; nothing borrows the store any more.
        unsafe {
            ffi::mdb_txn_abort(self.transaction);
            ffi::mdb_env_close(self.environment);
        }
        forget(self.identity);
    }
}

fn forget(identity: (u64, u64)) {
    let mut open = OPEN.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
    open.retain(|other| *other != identity);
}

fn check(code: libc::c_int) -> Result<(), String> {
    if code == 0 {
        return Ok(());
    }
    // SAFETY: mdb_strerror returns a static string, or that of strerror, which is copied at once.
    Err(unsafe { CStr::from_ptr(ffi::mdb_strerror(code)) }.to_string_lossy().into_owned())
}
