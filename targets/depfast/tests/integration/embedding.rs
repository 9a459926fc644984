//! The example of a node inside a tokio application.

#[path = "../../examples/tokio_app.rs"]
#[expect(dead_code, reason = "the example has a main function as well")]
mod tokio_app;

use tokio_app::{Node, draw_tickets};

#[tokio::test]
async fn every_task_is_answered_and_the_node_can_start_again() {
    let directory = tempfile::tempdir().unwrap();
    for expected in [[1, 2, 3], [4, 5, 6]] {
        let mut tickets = draw_tickets(directory.path(), 3).await.unwrap();
        tickets.sort_unstable();
        assert_eq!(tickets, expected);
    }
}

#[tokio::test]
async fn stopping_answers_earlier_requests_and_refuses_later_ones() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let (early, late) = (node.client(), node.client());
    let (ticket, stopped) = tokio::join!(biased; early.ticket(), node.stop());
    stopped.unwrap();
    assert_eq!((ticket, late.ticket().await), (Some(1), None));
}

#[tokio::test]
async fn the_application_learns_why_the_node_failed() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("last-ticket"), "?").unwrap();
    let error = draw_tickets(directory.path(), 3).await.unwrap_err();
    assert_eq!(error.to_string(), "the ticket file is damaged");
}
