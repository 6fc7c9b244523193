//! The data file of an LMDB environment, mapped read-only: its meta pages, and the pages that a read
//! transaction can reach.
#![allow(unsafe_code)]

use std::fs::File;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::{fmt, ptr, slice};

/// The words of a meta page behind its page header, up to the transaction number.
pub const META_WORDS: usize = 17;

/// How far a map reaches beyond the last page, so that it is not replaced at every commit.
pub const SPARE_OCTETS: usize = 64 << 20;

/// The octets of the store are not what LMDB and `dns_node.store.layout` write; the text names
/// what was looked at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Damage(pub &'static str);

impl fmt::Display for Damage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} is wrong", self.0)
    }
}

/// The data file, mapped read-only.
pub(crate) struct DataFile {
    start: *const u8,
    size_octets: usize,
    page_size_octets: usize,
}

impl DataFile {
    /// Map the file as long as it is now; `cover` follows its growth.
    pub fn map(file: &File) -> Result<DataFile, String> {
        let mut start = [0; 48];
        file.read_exact_at(&mut start, 0).map_err(|error| error.to_string())?;
        let length = file.metadata().map_err(|error| error.to_string())?.len();
        let page_size = u32::from_le_bytes(start[40..44].try_into().expect("4 octets")) as usize;
        let size_octets = usize::try_from(length).map_err(|error| error.to_string())?;
        if !page_size.is_power_of_two()
            || !(512..=65536).contains(&page_size)
            || size_octets < 2 * page_size
        {
            return Err("its first page is none of an LMDB environment".to_string());
        }
        // SAFETY: a fresh read-only map at an address that the kernel picks.
        let address = unsafe {
            libc::mmap(
                ptr::null_mut(),
                size_octets,
                libc::PROT_READ,
                libc::MAP_SHARED | libc::MAP_NORESERVE,
                file.as_raw_fd(),
                0,
            )
        };
        if address == libc::MAP_FAILED {
            return Err(std::io::Error::last_os_error().to_string());
        }
        Ok(DataFile { start: address.cast(), size_octets, page_size_octets: page_size })
    }

    /// Return the size of the pages up to number *last*.
    pub fn octets_up_to(&self, last: u64) -> usize {
        (last as usize).saturating_add(1).saturating_mul(self.page_size_octets)
    }

    /// Enlarge the map, if necessary, so that it holds the pages up to number *last*.  After an
    /// error, the map is as it was.
    pub fn cover(&mut self, last: u64) -> std::io::Result<()> {
        if self.octets_up_to(last) <= self.size_octets {
            return Ok(());
        }
        let size_octets = self.octets_up_to(last).saturating_add(SPARE_OCTETS);
        // SAFETY: the range is this map, and no slice of it is left: they borrow `self`.
        let address = unsafe {
            let start = self.start.cast_mut().cast();
            libc::mremap(start, self.size_octets, size_octets, libc::MREMAP_MAYMOVE)
        };
        if address == libc::MAP_FAILED {
            return Err(std::io::Error::last_os_error());
        }
        (self.start, self.size_octets) = (address.cast(), size_octets);
        Ok(())
    }

    /// Return the pages up to number *last*.
    ///
    /// # Safety
    /// As long as what is returned is used, a read transaction is live that sees these pages.
    pub unsafe fn pages(&self, last: u64) -> Pages<'_> {
        Pages { file: self, last }
    }

    /// Return the words of meta page 0 or 1.
    pub fn meta_page(&self, page: u64) -> [u64; META_WORDS] {
        let mut words = [0; META_WORDS];
        // SAFETY: pages 0 and 1 are in every environment and begin at multiples of the page size,
        // so that the words are aligned.  Another process may be writing them: the reads are
        // volatile, and `Store::renew` finds out whether they belong together.
        unsafe {
            let start = self.start.add(page as usize * self.page_size_octets + 16).cast::<u64>();
            for (index, word) in words.iter_mut().enumerate() {
                *word = u64::from_le(ptr::read_volatile(start.add(index)));
            }
        }
        words
    }
}

impl Drop for DataFile {
    fn drop(&mut self) {
        // SAFETY: the range was mapped by `map`, and no slice of it is left: they borrow the map.
        unsafe { libc::munmap(self.start.cast_mut().cast(), self.size_octets) };
    }
}

/// Have the processor fetch what lies at *at* of *page*, if it can; nothing else is done.
#[inline]
pub(crate) fn fetch(page: &[u8], at: usize) {
    #[cfg(target_arch = "x86_64")]
    if at < page.len() {
        use std::arch::x86_64::{_mm_prefetch, _MM_HINT_T0};
        // SAFETY: the address is inside the page; a prefetch reads nothing that can be seen.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(page.as_ptr().add(at).cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = (page, at);
}

/// The pages that a read transaction can reach.
#[derive(Clone, Copy)]
pub struct Pages<'a> {
    file: &'a DataFile,
    last: u64,
}

impl<'a> Pages<'a> {
    /// Return page *number* whole, or Damage when no tree of this revision can hold it.
    #[inline]
    pub fn page(&self, number: u64) -> Result<&'a [u8], Damage> {
        self.run(number, 1)
    }

    /// Return *count* pages from *number* on.
    #[inline]
    pub fn run(&self, number: u64, count: u64) -> Result<&'a [u8], Damage> {
        let end = number.checked_add(count).ok_or(Damage("a page number"))?;
        let size = self.file.page_size_octets;
        if number < 2 || end > self.last + 1 || end > (self.file.size_octets / size) as u64 {
            return Err(Damage("a page number"));
        }
        // SAFETY: the range is inside the map.  A read transaction is live: the pages that its
        // trees reach are not written (`DataFile::pages`).
        // A page that only a damaged tree names may change under us; every number that is read
        // from a page is checked before it is used, and nothing relies on reading it twice.
        Ok(unsafe {
            slice::from_raw_parts(
                self.file.start.add(number as usize * size),
                count as usize * size,
            )
        })
    }
}
