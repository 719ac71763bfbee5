//! Takes a protected pair through one gray failure, and checks liveness: writes resume, and
//! protection returns by itself.

use super::clients::Pace;
use super::director::Director;
use super::gray_plan::{GrayFault, GrayKind};
use super::operator::Answer;
use super::{Act, Region};
use serde_json::json;
use std::time::Duration;
use tandem_common::env::disk::DiskCondition;

const SLOW_DISK_DELAY: Duration = Duration::from_millis(200);
const THIN_LINK_DELAY: Duration = Duration::from_millis(40);
const THIN_LINK_MEGABITS: u64 = 2;
/// The index that is copied over a thin link. It compresses to 2 MB, so that the copy takes longer
/// than a lease.
const BULK_INDEX: &str = "shop-bulk";
const BULK_DOCUMENTS: usize = 16;
const NUMBERS_PER_DOCUMENT: usize = 16 << 10;

impl Director<'_> {
    /// Injects the fault, heals it, and waits until the pair is protected again. No request repairs
    /// anything.
    pub(super) fn gray_round(&mut self, fault: GrayFault) -> Answer<()> {
        if fault.kind == GrayKind::ThinLink {
            self.create_bulk_index()?;
        }
        self.shared.history().pace = Pace::Full;
        self.await_acknowledgement(self.leader)?;
        self.pass_up_to(self.plan.lease() / 2);
        self.settle()?;

        let leader = self.leader;
        let began = self.shared.clock.now();
        self.note(&format!("{fault:?} while {} leads", leader.name()));
        self.report.counts.faults += 1;
        self.inject_gray(fault)?;
        self.read_throughout(fault, began);
        // Check before healing too, so that a violation shows the status during the fault.
        self.check_liveness(fault, leader, began);
        if fault.one_node {
            self.check_protection(fault, began);
        }
        self.check_stated_loss(began);

        self.act(Act::Heal);
        self.pass(self.plan.lease() / 3);
        if let Err(problem) = self.settle() {
            return Err(format!(
                "{fault:?} has ended, but protection does not return: {problem}; {}",
                self.operator.describe_pair()
            ));
        }
        self.await_application()?;
        if self.report.violations.is_empty() {
            self.check_liveness(fault, leader, began);
        }
        Ok(())
    }

    fn inject_gray(&mut self, fault: GrayFault) -> Answer<()> {
        let region = fault.region(self.leader);
        let others = [region.other(), Region::Witness];
        let node = if fault.one_node {
            Some(self.operator.primary(region)?)
        } else {
            None
        };
        match fault.kind {
            GrayKind::SlowDisk => {
                self.set_disks(region, node, DiskCondition::Slow(SLOW_DISK_DELAY))
            }
            GrayKind::FloodStage => self.set_disks(region, node, DiskCondition::FloodStage),
            GrayKind::FullDisk => self.set_disks(region, node, DiskCondition::Full),
            GrayKind::StalledDisk => self.set_disks(region, node, DiskCondition::Stalled),
            GrayKind::Silent => match node {
                Some(node) => self.act(Act::Isolate(region, node)),
                None => others
                    .into_iter()
                    .for_each(|other| self.act(Act::Cut(region, other))),
            },
            GrayKind::Deaf => others
                .into_iter()
                .for_each(|from| self.act(Act::Mute { from, to: region })),
            GrayKind::Mute => others
                .into_iter()
                .for_each(|to| self.act(Act::Mute { from: region, to })),
            GrayKind::SilentLink => self.act(Act::Cut(region, region.other())),
            GrayKind::OneWayLink => self.act(Act::Mute {
                from: region,
                to: region.other(),
            }),
            GrayKind::SilentWitnessLink => self.act(Act::Cut(region, Region::Witness)),
            GrayKind::CutFromCluster => self.act(Act::CutNode {
                region,
                node: node.unwrap_or_default(),
                from: region,
            }),
            GrayKind::Firewalled => others
                .into_iter()
                .for_each(|to| self.act(Act::Firewall { from: region, to })),
            GrayKind::ThinLink => {
                self.act(Act::Throttle {
                    region,
                    delay: THIN_LINK_DELAY,
                    megabits_per_second: THIN_LINK_MEGABITS,
                });
                // A clone has no history, so the standby has to copy its files.
                self.operator.send(
                    self.leader,
                    "POST",
                    &format!("/{BULK_INDEX}/_clone/{BULK_INDEX}-clone"),
                    None,
                )?;
            }
        }
        Ok(())
    }

    /// Sets the condition of the disk of one node, or of all disks of the region.
    fn set_disks(&mut self, region: Region, only: Option<usize>, condition: DiskCondition) {
        for node in only.map_or(0..self.plan.nodes[region as usize], |node| node..node + 1) {
            self.act(Act::SetDisk(region, node, condition));
        }
    }

    fn create_bulk_index(&mut self) -> Answer<()> {
        let replicas = u32::from(self.plan.nodes[self.leader as usize] > 1);
        let index = json!({"settings": {"number_of_shards": 1, "number_of_replicas": replicas}, "mappings": {"dynamic": false}});
        self.operator
            .send(self.leader, "PUT", &format!("/{BULK_INDEX}"), Some(&index))?;
        for id in 0..BULK_DOCUMENTS {
            let numbers: Vec<String> = (0..NUMBERS_PER_DOCUMENT)
                .map(|_| format!("{:x}", self.random.draw()))
                .collect();
            let document = json!({"noise": numbers.concat()});
            let answer = self.operator.client(self.leader).json(
                "PUT",
                &format!("/{BULK_INDEX}/_doc/{id}"),
                Some(&document),
            );
            if !matches!(answer, Ok((201, _))) {
                return Err(format!("{BULK_INDEX} cannot be filled: {answer:?}"));
            }
        }
        self.operator
            .send(
                self.leader,
                "PUT",
                &format!("/{BULK_INDEX}/_settings"),
                Some(&json!({"index.blocks.write": true})),
            )
            .map(drop)
    }

    /// Waits for the application's next acknowledged write, so that a pause that has begun is
    /// measured in full.
    fn await_application(&self) -> Answer<()> {
        let before = self.shared.history().application_acknowledged.len();
        self.retry_until_ok("writing after the fault", || {
            let history = self.shared.history();
            if history.application_acknowledged.len() > before {
                Ok(())
            } else {
                Err(format!("{:?}", history.last_errors))
            }
        })
    }
}
