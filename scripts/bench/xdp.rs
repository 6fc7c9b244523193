//! xdp: the native `respond` behind an AF_XDP socket, to show what dns-node could gain by it.
//!
//!     xdp STORE INTERFACE
//!
//! This is no server: it takes every frame of the interface's first queue, answers UDP over plain
//! IPv4, and drops the rest.  It counts nothing, limits nothing and hands nothing up to Python.
//! `scripts/bench-xdp` compiles it.

use std::ffi::CString;
use std::mem::{size_of, zeroed};
use std::net::IpAddr;
use std::path::Path;
use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicU32, Ordering};

use dns_node_core::{respond, Client, Decision, Scratch, Settings, Store, Transport};
use libc::{xdp_desc, SOL_XDP};

const FRAMES: u32 = 4096;
const FRAME_OCTETS: usize = 2048;
const BATCH: usize = 64;
/// Ethernet, IPv4 without options, UDP.
const HEADERS_OCTETS: usize = 14 + 20 + 8;

fn check(result: impl Into<i64>, what: &str) -> i32 {
    let result = result.into();
    assert!(result >= 0, "{what}: {}", std::io::Error::last_os_error());
    result as i32
}

/// A ring that is shared with the kernel.  It holds all frames, so it is never full.
struct Ring<T> {
    producer: &'static AtomicU32,
    consumer: &'static AtomicU32,
    items: *mut T,
}

impl<T> Ring<T> {
    unsafe fn map(socket: i32, page: u64, at: libc::xdp_ring_offset) -> Self {
        let size = at.desc as usize + FRAMES as usize * size_of::<T>();
        let start = map(size, libc::MAP_SHARED, socket, page);
        let number = |at: u64| AtomicU32::from_ptr(start.add(at as usize).cast());
        let items = start.add(at.desc as usize).cast();
        Ring { producer: number(at.producer), consumer: number(at.consumer), items }
    }

    fn is_empty(&self) -> bool {
        self.producer.load(Ordering::Acquire) == self.consumer.load(Ordering::Acquire)
    }

    fn push(&self, item: T) {
        let at = self.producer.load(Ordering::Relaxed);
        // SAFETY: the place is inside of the ring, and ours until the producer moves on.
        unsafe { self.items.add((at % FRAMES) as usize).write(item) };
        self.producer.store(at.wrapping_add(1), Ordering::Release);
    }

    fn pop(&self) -> Option<T> {
        (!self.is_empty()).then(|| {
            let at = self.consumer.load(Ordering::Relaxed);
            // SAFETY: the kernel has written it, and leaves it until the consumer moves on.
            let item = unsafe { self.items.add((at % FRAMES) as usize).read() };
            self.consumer.store(at.wrapping_add(1), Ordering::Release);
            item
        })
    }
}

unsafe fn map(size: usize, flags: i32, file: i32, at: u64) -> *mut u8 {
    let rights = libc::PROT_READ | libc::PROT_WRITE;
    let start = libc::mmap(null_mut(), size, rights, flags | libc::MAP_POPULATE, file, at as i64);
    check(start as i64 >> 63, "mmap");
    start.cast()
}

unsafe fn set<T>(socket: i32, option: i32, value: &T) {
    let size = size_of::<T>() as u32;
    check(libc::setsockopt(socket, SOL_XDP, option, (value as *const T).cast(), size), "option");
}

/// Redirect the frames of *interface* to *socket* for as long as this process lives.
unsafe fn redirect(interface: u32, socket: i32) {
    let bpf = |command: i32, words: &[u64], what| {
        check(libc::syscall(libc::SYS_bpf, command, words.as_ptr(), words.len() * 8), what) as u64
    };
    let sockets = bpf(0, &[17 | 4 << 32, 4 | 1 << 32], "BPF_MAP_CREATE of an XSKMAP");
    let entry = [0, socket];
    bpf(2, &[sockets, &entry[0] as *const _ as u64, &entry[1] as *const _ as u64], "update");
    // return bpf_redirect_map(sockets, 0, XDP_PASS)
    let code: [u64; 6] = [0x1118 | sockets << 32, 0, 0x2b7, 0x3b7 | 2 << 32, 0x85 | 51 << 32, 0x95];
    let words = [6 | 6 << 32, code.as_ptr() as u64, c"MIT".as_ptr() as u64];
    let program = bpf(5, &words, "BPF_PROG_LOAD for XDP");
    bpf(28, &[program | u64::from(interface) << 32, 37], "BPF_LINK_CREATE for XDP");
}

/// Turn the headers of a query into those of its reply of *size* octets.
fn turn_around(frame: &mut [u8], size: usize) {
    for (at, half) in [(0, 6), (26, 4), (34, 2)] {
        frame[at..at + 2 * half].rotate_left(half);
    }
    frame[16..18].copy_from_slice(&(28 + size as u16).to_be_bytes());
    frame[38..40].copy_from_slice(&(8 + size as u16).to_be_bytes());
    frame[24..26].fill(0);
    frame[40..42].fill(0); // UDP over IPv4 may go without a checksum (RFC 768)
    let words = frame[14..34].chunks(2).map(|two| u32::from(two[0]) << 8 | u32::from(two[1]));
    let sum = !((words.sum::<u32>() % 0xFFFF) as u16);
    frame[24..26].copy_from_slice(&sum.to_be_bytes());
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let store = Store::open(Path::new(&arguments[1])).expect("a store");
    let name = CString::new(&*arguments[2]).expect("an interface");
    // SAFETY: the order of calls in the kernel's Documentation/networking/af_xdp.rst.
    unsafe { serve(store, libc::if_nametoindex(name.as_ptr())) }
}

unsafe fn serve(mut store: Store, interface: u32) {
    let socket = check(libc::socket(libc::AF_XDP, libc::SOCK_RAW, 0), "AF_XDP");
    let size = FRAMES as usize * FRAME_OCTETS;
    let memory = map(size, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS, -1, 0);
    set(socket, libc::XDP_UMEM_REG, &[memory as u64, size as u64, FRAME_OCTETS as u64]);
    set(socket, libc::XDP_UMEM_FILL_RING, &FRAMES);
    set(socket, libc::XDP_UMEM_COMPLETION_RING, &FRAMES);
    set(socket, libc::XDP_RX_RING, &FRAMES);
    set(socket, libc::XDP_TX_RING, &FRAMES);
    let mut at: libc::xdp_mmap_offsets = zeroed();
    let (into, mut size) = ((&raw mut at).cast(), size_of::<libc::xdp_mmap_offsets>() as u32);
    check(libc::getsockopt(socket, SOL_XDP, libc::XDP_MMAP_OFFSETS, into, &mut size), "offsets");
    let free = Ring::<u64>::map(socket, libc::XDP_UMEM_PGOFF_FILL_RING, at.fr);
    let sent = Ring::<u64>::map(socket, libc::XDP_UMEM_PGOFF_COMPLETION_RING, at.cr);
    let queries = Ring::<xdp_desc>::map(socket, libc::XDP_PGOFF_RX_RING as u64, at.rx);
    let replies = Ring::<xdp_desc>::map(socket, libc::XDP_PGOFF_TX_RING as u64, at.tx);
    (0..u64::from(FRAMES)).for_each(|number| free.push(number * FRAME_OCTETS as u64));
    let mut address: libc::sockaddr_xdp = zeroed();
    (address.sxdp_family, address.sxdp_ifindex) = (libc::AF_XDP as u16, interface);
    let size = size_of::<libc::sockaddr_xdp>() as u32;
    check(libc::bind(socket, (&raw const address).cast(), size), "bind");
    redirect(interface, socket);
    println!("ready");

    let (settings, mut scratch, mut out) = (Settings::default(), Scratch::default(), [0; 1232]);
    loop {
        if queries.is_empty() {
            libc::poll(&mut libc::pollfd { fd: socket, events: libc::POLLIN, revents: 0 }, 1, -1);
        }
        store.renew().expect("a revision");
        let snapshot = store.snapshot();
        for place in std::iter::from_fn(|| queries.pop()).take(BATCH) {
            let (at, end) = (place.addr as usize, place.len as usize);
            let room = FRAME_OCTETS - at % FRAME_OCTETS;
            let frame = std::slice::from_raw_parts_mut(memory.add(at), room);
            if end > HEADERS_OCTETS && frame[12..15] == [8, 0, 0x45] && frame[23] == 17 {
                let address = IpAddr::from([frame[26], frame[27], frame[28], frame[29]]);
                let port = u16::from_be_bytes([frame[34], frame[35]]);
                let client = Client { address, port, transport: Transport::Udp };
                let (query, view) = (&frame[HEADERS_OCTETS..end], snapshot.as_ref());
                if let Decision::Reply(size) =
                    respond(query, view, &client, 0.0, &settings, &mut scratch, &mut out)
                {
                    frame[HEADERS_OCTETS..][..size].copy_from_slice(&out[..size]);
                    turn_around(frame, size);
                    replies.push(xdp_desc { len: (HEADERS_OCTETS + size) as u32, ..place });
                    continue;
                }
            }
            free.push(place.addr);
        }
        store.reset();
        while !replies.is_empty() {
            libc::sendto(socket, null(), 0, libc::MSG_DONTWAIT, null(), 0);
        }
        std::iter::from_fn(|| sent.pop()).for_each(|at| free.push(at));
    }
}
