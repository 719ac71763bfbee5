//! Disk watermarks. The tests move the watermarks instead of filling a disk.

use crate::test_door::TestDoor;
use serde_json::json;
use tandem_common::{Action, Context};
use tandem_state::DiskLevel;

#[tokio::test]
async fn ci_the_flood_stage_block_is_released_when_a_disk_empties_step_by_step() {
    let door = TestDoor::configured(&[("cluster.info.update.interval", "10s")]).await;
    assert_eq!(door.with("PUT", "/a", json!({})).await.status, 200);
    for (high, flood, level, status) in [
        ("1pb", "1pb", DiskLevel::Flood, 429),
        ("1pb", "1b", DiskLevel::High, 429),
        ("1b", "1b", DiskLevel::Low, 201),
    ] {
        let watermarks = json!({"cluster.routing.allocation.disk.watermark": {"low": "1pb", "high": high, "flood_stage": flood}});
        assert_eq!(
            door.with(
                "PUT",
                "/_cluster/settings",
                json!({"transient": watermarks})
            )
            .await
            .status,
            200
        );
        let cluster = &door.node.services().cluster;
        let context = Context::background(Action("test"));
        cluster
            .wait_for(&context, |state| {
                state
                    .disks
                    .values()
                    .any(|disk| disk.level == level)
                    .then_some(())
            })
            .await
            .unwrap();
        assert_eq!(
            door.with("POST", "/a/_doc", json!({})).await.status,
            status,
            "{level:?}"
        );
    }
    door.node.stop().await;
}
