//! Maps IP addresses to codes: numbers for the addresses that the search meets.

use super::memory::Memory;
use super::partitions::Partition;
use super::reading::Read;
use super::tuples::Tuples;
use super::values::{ValuesField, ip_of};
use crate::filter::SegmentContext;
use foldhash::fast::RandomState;
use std::collections::HashMap;
use std::net::Ipv6Addr;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_index::columns::NumberColumn;
use tantivy::DocId;

/// Stands for the code of an address in another partition.
const FOREIGN: u64 = u64::MAX;

/// Reads IP addresses as codes. Decoding an address is slow, so its code is cached per segment
/// under its compact value.
pub(super) struct Ips {
    pub(super) field: ValuesField,
    /// The code of `missing`.
    missing: Option<u64>,
    pub(super) column: Option<Arc<NumberColumn>>,
    /// The index in `codes` of each compact value that was met in this segment.
    known: HashMap<u64, u32, RandomState>,
    codes: Vec<u64>,
    /// The upper and the lower half of each address.
    halves: Tuples,
}

/// Returns the code of each address.
fn codes_of(addresses: &[u128], halves: &mut Tuples) -> Result<Vec<u64>> {
    let columns: [Vec<u64>; 2] = [64_u32, 0].map(|shift| {
        addresses
            .iter()
            .map(|address| (*address >> shift) as u64)
            .collect()
    });
    let mut codes = Vec::new();
    halves.number_all(&columns, &mut codes)?;
    Ok(codes)
}

impl Ips {
    /// # Errors
    /// `missing` is not an address.
    pub(super) fn new(field: ValuesField, memory: &Arc<Memory>) -> Result<Self> {
        let mut halves = Tuples::new(2, memory);
        let missing = match &field.missing {
            Some(missing) => codes_of(&[ip_of(missing)?.to_bits()], &mut halves)?.pop(),
            None => None,
        };
        Ok(Ips {
            field,
            missing,
            column: None,
            known: HashMap::default(),
            codes: Vec::new(),
            halves,
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.known.clear();
        self.codes.clear();
        self.column = match &self.field.column {
            Some(name) => leaf.view.numbers(leaf.segment, name)?,
            None => None,
        };
        Ok(())
    }

    pub(super) fn address(&self, code: u64) -> Ipv6Addr {
        Ipv6Addr::from_bits(
            self.halves
                .of(code)
                .iter()
                .fold(0_u128, |bits, half| (bits << 64) | u128::from(*half)),
        )
    }

    /// Reads the addresses that are in `partition`, which must be the same in each call.
    pub(super) fn read(
        &mut self,
        docs: &[DocId],
        partition: Partition,
        read: &mut Read<u64>,
    ) -> Result<()> {
        read.read(self.column.as_deref(), docs);
        if let Some(addresses) = self.column.as_deref().and_then(NumberColumn::addresses) {
            let mut new = Vec::new();
            for value in &mut read.values {
                let next = self.known.len() as u32;
                let index = *self.known.entry(*value).or_insert(next);
                if index == next {
                    new.push(
                        addresses.address_of(
                            u32::try_from(*value)
                                .map_err(|_| Error::internal("an address has no number"))?,
                        ),
                    );
                }
                *value = u64::from(index);
            }
            let own: Vec<u128> = new
                .iter()
                .copied()
                .filter(|address| partition.has_address(*address))
                .collect();
            let mut codes = codes_of(&own, &mut self.halves)?.into_iter();
            let code_of = |address: u128| {
                if partition.has_address(address) {
                    codes.next().unwrap_or(FOREIGN)
                } else {
                    FOREIGN
                }
            };
            self.codes.extend(new.into_iter().map(code_of));
            read.values
                .iter_mut()
                .for_each(|value| *value = self.codes[*value as usize]);
        }
        if let Some(missing) = self.missing {
            read.fill(
                docs.len(),
                if partition.has_address(self.address(missing).to_bits()) {
                    missing
                } else {
                    FOREIGN
                },
            );
        }
        if !partition.is_whole() {
            read.retain(|code| code != FOREIGN);
        }
        Ok(())
    }
}
