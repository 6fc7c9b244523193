//! Drives the resolution of one question without doing any I/O.

use std::future::Future;
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::resolution_state::ResolutionState;

/// A resolution in progress whose result is a *T*.
pub struct Resolution<T> {
    /// The state, which has the actions to take and is fed the replies.
    pub state: Rc<ResolutionState>,
    future: Pin<Box<dyn Future<Output = Result<T>>>>,
}

impl<T> Resolution<T> {
    /// Return a resolution that runs *steps* on *state*, not yet started.
    pub fn new(
        state: ResolutionState,
        steps: impl AsyncFnOnce(&ResolutionState) -> Result<T> + 'static,
    ) -> Self {
        let state = Rc::new(state);
        Resolution { state: state.clone(), future: Box::pin(async move { steps(&state).await }) }
    }

    /// Run until a reply is needed or the result is known. Do not call this again after a result.
    /// *is_ours* returns whether a name is in one of our own zones.
    pub fn advance(
        &mut self,
        now_s: f64,
        is_ours: &mut dyn FnMut(&[u8]) -> bool,
    ) -> Poll<Result<T>> {
        self.state.now_s.set(now_s);
        let invalidations = self.state.resolver.cache.borrow().entries().invalidations.clone();
        let previous = invalidations.enter(self.state.generation);
        let run = || loop {
            let result = self.future.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            match self.state.name_to_check.take() {
                None => return result,
                Some(name) if is_ours(&name) => return Poll::Ready(Err(Fallback::OwnZone)),
                Some(_) => (),
            }
        };
        let result = catch_unwind(AssertUnwindSafe(run));
        invalidations.enter(previous);
        result.unwrap_or(Poll::Ready(Err(Fallback::Fault)))
    }
}
