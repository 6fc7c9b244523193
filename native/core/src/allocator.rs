//! Reports failed allocations, as `dns_node.system.out_of_memory` does for Python.
//!
//! Rust aborts the process when an allocation fails, which looks like any other crash.
#![allow(unsafe_code)]

use std::alloc::{GlobalAlloc, Layout, System};

/// The system's allocator, which also sends SIGURG to the parent process when it fails.
pub struct ReportingAllocator;

#[inline]
fn report_if_null(block: *mut u8) -> *mut u8 {
    if block.is_null() {
        // SAFETY: both calls take only numbers, and neither allocates.
        unsafe { libc::kill(libc::getppid(), libc::SIGURG) };
    }
    block
}

// SAFETY: each method passes its arguments to `System`, and returns the result unchanged.
unsafe impl GlobalAlloc for ReportingAllocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        unsafe { report_if_null(System.alloc(layout)) }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        unsafe { report_if_null(System.alloc_zeroed(layout)) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size_octets: usize) -> *mut u8 {
        unsafe { report_if_null(System.realloc(block, layout, size_octets)) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        unsafe {
            System.dealloc(block, layout);
        }
    }
}
