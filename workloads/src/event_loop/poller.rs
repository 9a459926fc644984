use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use vocab::time::Monotonic;

/// The token of the alarm.
const ALARM: u64 = u64::MAX;

/// Waits for sockets and deadlines. A timerfd provides the sub-millisecond precision that epoll's own timeout lacks.
#[derive(Debug)]
pub(crate) struct Poller {
    epoll: Epoll,
    alarm: TimerFd,
    alarm_at: Option<Monotonic>,
    events: Vec<EpollEvent>,
}

impl Poller {
    pub(crate) fn new() -> io::Result<Poller> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        let flags = TimerFlags::TFD_NONBLOCK | TimerFlags::TFD_CLOEXEC;
        let alarm = TimerFd::new(ClockId::CLOCK_MONOTONIC, flags)?;
        epoll.add(&alarm, interest(EpollFlags::EPOLLIN, ALARM))?;
        Ok(Poller {
            epoll,
            alarm,
            alarm_at: None,
            events: vec![EpollEvent::empty(); 256],
        })
    }

    /// Reports `socket` by its `token` whenever it becomes readable or writable, until it is closed.
    pub(crate) fn watch(&self, socket: impl AsFd, token: usize) -> io::Result<()> {
        let flags = EpollFlags::EPOLLIN | EpollFlags::EPOLLOUT | EpollFlags::EPOLLRDHUP;
        Ok(self.epoll.add(socket, interest(flags, token as u64))?)
    }

    /// Sets a timer that ends a wait at `moment`.
    pub(crate) fn set_alarm(&mut self, moment: Monotonic) -> io::Result<()> {
        if self.alarm_at == Some(moment) {
            return Ok(());
        }
        let at = TimeSpec::from_duration(Duration::from_nanos(moment.nanos()));
        self.alarm.set(
            Expiration::OneShot(at),
            TimerSetTimeFlags::TFD_TIMER_ABSTIME,
        )?;
        self.alarm_at = Some(moment);
        Ok(())
    }

    /// Waits for events for at most `limit`, rounded up to milliseconds, and appends the tokens of the ready sockets.
    pub(crate) fn wait(&mut self, limit: Duration, tokens: &mut Vec<usize>) -> io::Result<()> {
        let millis = limit.as_micros().div_ceil(1000).min(1000) as u16;
        let count = match self
            .epoll
            .wait(&mut self.events, EpollTimeout::from(millis))
        {
            Ok(count) => count,
            Err(nix::errno::Errno::EINTR) => 0,
            Err(errno) => return Err(errno.into()),
        };
        let happened = self.events[..count].iter().map(EpollEvent::data);
        tokens.extend(
            happened
                .filter(|token| *token != ALARM)
                .map(|token| token as usize),
        );
        Ok(())
    }
}

fn interest(flags: EpollFlags, token: u64) -> EpollEvent {
    EpollEvent::new(flags | EpollFlags::EPOLLET, token)
}
