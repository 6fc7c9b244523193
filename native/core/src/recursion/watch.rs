//! The kernel's side of the questions in flight: which sockets have something, and when time has
//! passed.
#![allow(unsafe_code)]

use std::fs::File;
use std::io::{self, Read, Write};
use std::mem::{size_of_val, zeroed};
use std::net::UdpSocket;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::ptr;
use std::time::{Duration, Instant};

use crate::clock;

/// Sockets that one call tells of.
pub const EVENTS_MAX: usize = 64;

/// The token of the clock.
pub const CLOCK: u64 = u64::MAX;
/// The token of `Watch::set_alert`.
const ALERT: u64 = CLOCK - 1;

/// A set of sockets that are watched, and a timer.
pub struct Watch {
    epoll: OwnedFd,
    clock: File,
    events: Box<[libc::epoll_event; EVENTS_MAX]>,
    due: Option<Instant>,
    alert: File,
    is_alert: bool,
}

impl Watch {
    /// Watch nothing yet.
    pub fn new() -> io::Result<Watch> {
        // SAFETY: two system calls that take numbers; each gives a descriptor that nobody else
        // has, or -1.
        let (epoll, clock) = unsafe {
            let epoll = owned(libc::epoll_create1(libc::EPOLL_CLOEXEC))?;
            let flags = libc::TFD_CLOEXEC | libc::TFD_NONBLOCK;
            let timer = match clock::REPLACEMENT.get() {
                None => libc::timerfd_create(libc::CLOCK_MONOTONIC, flags),
                Some(_) => libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK),
            };
            (epoll, owned(timer)?)
        };
        let events = Box::new([libc::epoll_event { events: 0, u64: 0 }; EVENTS_MAX]);
        // SAFETY: as above.
        let alert = unsafe { owned(libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK))? };
        let (clock, alert) = (File::from(clock), File::from(alert));
        let watch = Watch { epoll, clock, events, due: None, alert, is_alert: false };
        watch.add(watch.alert.as_raw_fd(), ALERT)?;
        watch.add(watch.clock.as_raw_fd(), CLOCK)?;
        Ok(watch)
    }

    /// The descriptor that is readable when there is something.
    pub fn descriptor(&self) -> RawFd {
        self.epoll.as_raw_fd()
    }

    /// Tell of *socket* by *token*; a socket that is closed is not watched any more.
    pub fn add(&self, socket: RawFd, token: u64) -> io::Result<()> {
        let mut event = libc::epoll_event { events: libc::EPOLLIN as u32, u64: token };
        // SAFETY: the kernel reads the event during the call.
        let done = unsafe {
            libc::epoll_ctl(self.epoll.as_raw_fd(), libc::EPOLL_CTL_ADD, socket, &mut event)
        };
        if done == 0 {
            Ok(())
        } else {
            Err(io::Error::last_os_error())
        }
    }

    /// Stop watching *socket*, which stays open.
    pub fn remove(&self, socket: &UdpSocket) {
        let (epoll, socket) = (self.epoll.as_raw_fd(), socket.as_raw_fd());
        // SAFETY: the kernel ignores the event of this operation.
        unsafe { libc::epoll_ctl(epoll, libc::EPOLL_CTL_DEL, socket, ptr::null_mut()) };
    }

    /// Set whether the descriptor is readable even if no socket is.
    pub fn set_alert(&mut self, is_alert: bool) {
        if std::mem::replace(&mut self.is_alert, is_alert) != is_alert {
            // Neither call can fail: the counter is only ever 0 or 1.
            let mut one = 1u64.to_ne_bytes();
            let _ = if is_alert { self.alert.write(&one) } else { self.alert.read(&mut one) };
        }
    }

    /// Return how many sockets have something now; `token` says which.
    pub fn look(&mut self) -> usize {
        // SAFETY: the kernel writes at most as many events as there is room for.
        let found = unsafe {
            let room = self.events.as_mut_ptr();
            libc::epoll_wait(self.epoll.as_raw_fd(), room, EVENTS_MAX as i32, 0)
        };
        usize::try_from(found).unwrap_or(0)
    }

    /// The token of socket *number* of those that the last look found.
    pub fn token(&self, number: usize) -> u64 {
        self.events[number].u64
    }

    /// Make sure that the clock ticks no later than *due*.
    pub fn wind_up(&mut self, due: Instant) {
        if self.due.is_some_and(|earlier| earlier <= due) {
            return;
        }
        self.due = Some(due);
        // A delay of zero would stop the clock.
        let delay = due.saturating_duration_since(clock::now()).max(Duration::from_micros(1));
        if let Some(replacement) = clock::REPLACEMENT.get() {
            return replacement.tick_after(delay, self.clock.as_raw_fd());
        }
        let times = libc::itimerspec {
            it_interval: libc::timespec { tv_sec: 0, tv_nsec: 0 },
            it_value: libc::timespec {
                tv_sec: delay.as_secs() as _,
                tv_nsec: libc::c_long::from(delay.subsec_nanos() as i32),
            },
        };
        // SAFETY: the kernel reads the times during the call.
        unsafe { libc::timerfd_settime(self.clock.as_raw_fd(), 0, &times, ptr::null_mut()) };
    }

    /// Take note that the clock has ticked.
    pub fn hear_clock(&mut self) {
        self.due = None;
        // Nothing is to be read where two looks told of one tick.
        let _ = (&self.clock).read(&mut [0; 8]);
    }
}

/// Return a non-blocking UDP socket on *port* of the wildcard address.
///
/// Like those of `dns_node.resolver.upstreams.datagrams`, it ignores the path MTU in ICMP messages,
/// which anyone can forge.
pub fn bind_udp(is_ipv6: bool, port: u16) -> io::Result<UdpSocket> {
    let (family, level, option, omit) = if is_ipv6 {
        (libc::AF_INET6, libc::IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER, libc::IPV6_PMTUDISC_OMIT)
    } else {
        (libc::AF_INET, libc::IPPROTO_IP, libc::IP_MTU_DISCOVER, libc::IP_PMTUDISC_OMIT)
    };
    let kind = libc::SOCK_DGRAM | libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK;
    // SAFETY: `socket` gives a descriptor that nobody else has, or -1. Zeros are a valid address.
    // The kernel reads the option and the address during the calls, within the given sizes.
    unsafe {
        let socket = owned(libc::socket(family, kind, 0))?;
        // A kernel without this option is no reason to fail.
        let size = size_of_val(&omit) as libc::socklen_t;
        libc::setsockopt(socket.as_raw_fd(), level, option, ptr::from_ref(&omit).cast(), size);
        // The wildcard address of both families is the family and the port, followed by zeros.
        let mut any: libc::sockaddr_in6 = zeroed();
        (any.sin6_family, any.sin6_port) = (family as libc::sa_family_t, port.to_be());
        let size = size_of_val(&any) as libc::socklen_t;
        if libc::bind(socket.as_raw_fd(), ptr::from_ref(&any).cast(), size) != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(socket.into())
    }
}

/// The descriptor that a system call has given.
///
/// # Safety
/// Nobody else has it.
unsafe fn owned(descriptor: RawFd) -> io::Result<OwnedFd> {
    unsafe {
        if descriptor < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(OwnedFd::from_raw_fd(descriptor))
    }
}
