//! What applications do to a cluster that leads. Each request returns `None` if it is refused.

use super::world::{ALIAS, GROUP, NOW_MILLIS, PAIR, Site, World, identity, other};
use tandem_cluster::lead::{may_acknowledge, may_serve};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCKS_WRITE, RESIZE_SOURCE_UUID};
use tandem_common::{HistoryId, IndexUuid, Settings};
use tandem_state::command::snapshots::{SnapshotCommand, StartRestore};
use tandem_state::command::streams::{Resize, StreamCommand};
use tandem_state::command::synchronous::SynchronousCommand;
use tandem_state::command::{
    AliasChange, Command, CreateIndex, DeleteIndex, SetIndexState, UpdateAliases,
    UpdateIndexSettings,
};
use tandem_state::snapshots::SnapshotSource;
use tandem_state::{IndexMetadata, IndexOrigin, IndexState};

impl World {
    pub(super) fn has_lease_for(&self, site: Site, name: &str) -> bool {
        self.sites[site].check_not_replaced(name).is_ok()
            && self.sites[site].lead_over(name).is_none_or(|candidacy| {
                may_serve(candidacy, self.held_lease(site), clock::now()).is_ok()
            })
    }

    pub(super) fn write_everywhere(&mut self) {
        for site in PAIR {
            for index in self.own_indices(site) {
                self.write(site, &index);
            }
        }
    }

    /// Passes the checks of the write path, in its order. Returns `None` unless the write is
    /// acknowledged.
    pub(super) fn write(&mut self, site: Site, index: &IndexMetadata) -> Option<()> {
        let peer = identity(other(site)).uuid;
        let uuid = &index.uuid;
        if !self.has_lease_for(site, &index.name) {
            return None;
        }
        let awaited = |world: &World| {
            world.sites[site]
                .synchronous
                .part(uuid, &peer)
                .filter(|part| part.state.holds_writes())
                .cloned()
        };
        let mut copies = vec![uuid.clone()];
        if let Some(part) = awaited(self) {
            match self
                .link(site, uuid)
                .filter(|link| link.follower.is(&part.follower))
            {
                Some(link) => copies.push(IndexUuid(link.follower.index_uuid)),
                None => {
                    self.decide_sync_states(site, Some(uuid));
                    if awaited(self).is_some() {
                        return None;
                    }
                }
            }
        }
        let state = &self.sites[site];
        if state.awaits_first_write(uuid) {
            if state.first_write_blocker(index, state.version).is_some() {
                return None;
            }
            self.commit_decision(
                site,
                &Command::Synchronous(Box::new(SynchronousCommand::FirstWrite(uuid.clone()))),
            )?;
        }
        self.writes += 1;
        let mut documents = self.documents_in(uuid);
        documents.insert(self.writes);
        self.documents
            .extend(copies.into_iter().map(|copy| (copy, documents.clone())));
        while let Some(candidacy) = self.sites[site].lead_over(&index.name)
            && may_acknowledge(
                candidacy,
                self.held_lease(site),
                clock::now(),
                self.sites[site].is_follower_complete(index, &peer),
            )
            .is_err()
        {
            if !candidacy.is_holder() {
                return None;
            }
            self.vote(site)?;
        }
        if self.sites[site]
            .groups
            .get(GROUP)
            .is_none_or(|group| !group.is_followed())
        {
            self.acknowledged
                .insert(self.writes, (index.name.clone(), site));
        }
        Some(())
    }

    fn new_index(&mut self, site: Site, name: &str, origin: IndexOrigin) -> CreateIndex {
        let uuid = self.new_uuid(site, name);
        let mut settings = Settings::new();
        settings.set("index.number_of_replicas", "0");
        let histories = vec![HistoryId(uuid.to_string())];
        CreateIndex {
            name: name.into(),
            uuid,
            creation_date: NOW_MILLIS,
            settings,
            mapping: Default::default(),
            aliases: Default::default(),
            origin,
            histories,
        }
    }

    pub(super) fn own_uuid(&self, site: Site, name: &str) -> Option<IndexUuid> {
        self.own_indices(site)
            .iter()
            .find(|index| index.name == name)
            .map(|index| index.uuid.clone())
    }

    pub(super) fn create_index(&mut self, site: Site, name: &str) -> Option<()> {
        let index = self.new_index(site, name, IndexOrigin::Empty);
        self.commit(site, &Command::CreateIndex(index.clone()))
            .ok()?;
        self.start_primary(site, &index.uuid)
    }

    pub(super) fn delete_index(&mut self, site: Site, name: &str) -> Option<()> {
        let uuids = vec![self.own_uuid(site, name)?];
        self.forget_writes(site, name);
        self.commit(site, &Command::DeleteIndex(DeleteIndex { uuids }))
            .ok()
    }

    fn forget_writes(&mut self, site: Site, name: &str) {
        self.acknowledged
            .retain(|_, (index, owner)| index != name || *owner != site);
    }

    pub(super) fn move_alias(&mut self, site: Site, name: &str) -> Option<()> {
        let holders = self.sites[site].alias(ALIAS);
        let mut changes: Vec<_> = holders
            .iter()
            .map(|index| AliasChange::Remove {
                uuid: index.uuid.clone(),
                alias: ALIAS.into(),
            })
            .collect();
        changes.push(AliasChange::Add {
            uuid: self.own_uuid(site, name)?,
            alias: ALIAS.into(),
            metadata: Default::default(),
        });
        self.commit(site, &Command::UpdateAliases(UpdateAliases { changes }))
            .ok()
    }

    pub(super) fn setting_update(
        &self,
        site: Site,
        name: &str,
        key: &str,
        value: &str,
    ) -> Option<UpdateIndexSettings> {
        let mut changes = Settings::new();
        changes.set(key, value);
        Some(UpdateIndexSettings {
            uuids: vec![self.own_uuid(site, name)?],
            changes,
            preserve_existing: false,
            release: None,
        })
    }

    pub(super) fn clone_index(&mut self, site: Site, source: &str, target: &str) -> Option<()> {
        let uuid = self.own_uuid(site, source)?;
        let mut index = self.new_index(
            site,
            target,
            IndexOrigin::Resize {
                index: source.into(),
                uuid: uuid.clone(),
            },
        );
        index.settings.set(RESIZE_SOURCE_UUID.key, uuid.as_str());
        self.commit(
            site,
            &Command::UpdateIndexSettings(self.setting_update(
                site,
                source,
                BLOCKS_WRITE.key,
                "true",
            )?),
        )
        .ok()?;
        self.commit(
            site,
            &Command::Stream(Box::new(StreamCommand::Resize(Box::new(Resize {
                index: index.clone(),
            })))),
        )
        .ok()?;
        self.start_primary(site, &index.uuid)?;
        self.commit(
            site,
            &Command::UpdateIndexSettings(self.setting_update(
                site,
                source,
                BLOCKS_WRITE.key,
                "false",
            )?),
        )
        .ok()
    }

    /// Restores a snapshot from before the first write over an index.
    pub(super) fn restore_index(&mut self, site: Site, name: &str) -> Option<()> {
        let uuid = self.own_uuid(site, name)?;
        let mut index = IndexMetadata::clone(self.sites[site].index_by_uuid(&uuid)?);
        index.origin = IndexOrigin::Snapshot(Box::new(SnapshotSource {
            repository: "backups".into(),
            snapshot: "snapshot".into(),
            index: name.into(),
            record: "record".into(),
            restore: "restore".into(),
            replay: None,
        }));
        index.shards[0].in_sync.clear();
        self.commit(
            site,
            &Command::SetIndexState(SetIndexState {
                uuids: vec![uuid.clone()],
                state: IndexState::Close,
            }),
        )
        .ok()?;
        let restore = StartRestore {
            id: "restore".into(),
            repository: "backups".into(),
            snapshot: "snapshot".into(),
            snapshot_uuid: "snapshot".into(),
            indices: vec![index],
            keep_aliases: true,
            unarchived: Default::default(),
            global_state: None,
            key: None,
            archive: None,
        };
        self.commit(
            site,
            &Command::Snapshot(Box::new(SnapshotCommand::StartRestore(restore))),
        )
        .ok()?;
        self.start_primary(site, &uuid)?;
        self.documents.remove(&uuid);
        self.forget_writes(site, name);
        self.commit(
            site,
            &Command::Snapshot(Box::new(SnapshotCommand::EndRestore("restore".into()))),
        )
        .ok()
    }
}
