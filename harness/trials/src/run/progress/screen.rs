use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use vocab::terminal::{escape_control, print_error};

/// How long a step may take before it is printed, where no bar shows it.
const SLOW_STEP_THRESHOLD: Duration = Duration::from_secs(1);

enum ScreenEvent {
    /// The bar changes.
    Bar(Box<dyn FnOnce(&ProgressBar) + Send>),
    /// A line is printed, above the bar if there is one.
    Line(String),
    /// A step began, or made progress.
    Step(String),
    /// The last step has ended.
    Over,
}

/// Standard error during a run, written by its own thread. A terminal stopped with Ctrl-S, or a pager that reads no
/// further, must not block the run: the nodes would miss the controller's heartbeats.
#[derive(Clone)]
pub(super) struct Screen(Sender<ScreenEvent>);

impl Screen {
    pub(super) fn new(bar: ProgressBar) -> Screen {
        let (tell, told) = channel();
        let print = |line: &str| print_error(&format!("{line}\n"));
        std::thread::spawn(move || show(&told, &bar, SLOW_STEP_THRESHOLD, print));
        Screen(tell)
    }

    /// Changes the bar.
    pub(super) fn bar(&self, change: impl FnOnce(&ProgressBar) + Send + 'static) {
        self.tell(ScreenEvent::Bar(Box::new(change)));
    }

    /// Prints a line.
    pub(super) fn line(&self, line: &str) {
        self.tell(ScreenEvent::Line(escape_control(line)));
    }

    /// Starts a step, which is printed if it takes long.
    pub(super) fn step(&self, what: &str) {
        self.tell(ScreenEvent::Step(what.to_owned()));
    }

    /// Ends the last step.
    pub(super) fn over(&self) {
        self.tell(ScreenEvent::Over);
    }

    /// Removes the bar, and waits until all output is written.
    pub(super) fn clear(&self) {
        let (tell, told) = channel::<()>();
        self.bar(move |bar| {
            bar.finish_and_clear();
            drop(tell);
        });
        let _all_shown = told.recv();
    }

    fn tell(&self, event: ScreenEvent) {
        // The thread runs until the last sender is dropped.
        let _shown = self.0.send(event);
    }
}

/// Shows events until the channel closes. Without a bar, `print` gets the lines, and any step during which nothing was
/// printed for `threshold`.
fn show(
    events: &Receiver<ScreenEvent>,
    bar: &ProgressBar,
    threshold: Duration,
    mut print: impl FnMut(&str),
) {
    let mut step: Option<String> = None;
    let mut last = Instant::now();
    loop {
        let event = match &step {
            Some(_) => events.recv_timeout(threshold.saturating_sub(last.elapsed())),
            None => events.recv().map_err(|_| RecvTimeoutError::Disconnected),
        };
        let has_bar = !bar.is_hidden() && !bar.is_finished();
        match event {
            Ok(ScreenEvent::Bar(change)) => change(bar),
            Ok(ScreenEvent::Line(line)) => {
                last = Instant::now();
                if has_bar {
                    bar.println(line);
                } else {
                    print(&line);
                }
            }
            Ok(ScreenEvent::Step(what)) => {
                if step.is_none() {
                    last = Instant::now();
                }
                step = Some(what);
            }
            Ok(ScreenEvent::Over) => step = None,
            Err(RecvTimeoutError::Timeout) => {
                last = Instant::now();
                let step = step.take().unwrap_or_default();
                if !has_bar {
                    print(&format!("{step} …"));
                }
            }
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    #[test]
    fn prints_only_slow_steps() {
        let (tell, told) = channel();
        let said = Arc::new(Mutex::new(Vec::new()));
        let heard = Arc::clone(&said);
        let listening = std::thread::spawn(move || {
            show(&told, &ProgressBar::hidden(), Duration::ZERO, |line| {
                heard.lock().unwrap().push(line.to_owned());
            });
        });
        tell.send(ScreenEvent::Step("making nodes".to_owned()))
            .unwrap();
        while said.lock().unwrap().is_empty() {
            std::thread::yield_now();
        }
        drop(tell);
        listening.join().unwrap();
        assert_eq!(*said.lock().unwrap(), ["making nodes …"]);

        let (tell, told) = channel();
        for event in [
            ScreenEvent::Step("short".to_owned()),
            ScreenEvent::Line("a line".to_owned()),
            ScreenEvent::Over,
        ] {
            tell.send(event).unwrap();
        }
        drop(tell);
        let mut said = Vec::new();
        let print = |line: &str| said.push(line.to_owned());
        show(&told, &ProgressBar::hidden(), Duration::MAX, print);
        assert_eq!(said, ["a line"]);
    }
}
