//! A fault on a node of a cluster that is up, injected by the controller of its run.

use vocab::ids::RunName;

use super::InjectError;
use crate::control::client::ControlClient;
use crate::control::{ControlRequest, ControlResponse, FaultRequest, InjectionEvent};

/// Makes the controller of a run inject a fault, and forwards its events until the fault is cleared. The fault ends with
/// the connection: dropping this future clears it as well.
///
/// # Errors
/// The controller cannot be reached, ends before the fault is cleared, or reports a failure.
pub async fn inject(
    run: &RunName,
    request: FaultRequest,
    stop: impl Future<Output = ()>,
    mut on_event: impl FnMut(InjectionEvent),
) -> Result<(), InjectError> {
    let mut controller = ControlClient::of(run)?;
    controller.send(&ControlRequest::Fault(request)).await?;
    let mut stop = std::pin::pin!(stop);
    let (mut stopped, mut cleared) = (false, false);
    loop {
        let answer = tokio::select! {
            answer = controller.receive() => answer,
            () = &mut stop, if !stopped => {
                // Closing the sending half ends the fault.
                stopped = true;
                controller.finish().await?;
                continue;
            }
        };
        match answer {
            Ok(ControlResponse::Fault(event)) => {
                cleared = event == InjectionEvent::Cleared;
                on_event(event);
            }
            Ok(ControlResponse::Failed(reason)) => return Err(InjectError::Fault(reason)),
            Ok(other) => return Err(controller.unexpected(&other).into()),
            Err(error) if cleared && error.is_disconnect() => return Ok(()),
            Err(error) => return Err(error.into()),
        }
    }
}
