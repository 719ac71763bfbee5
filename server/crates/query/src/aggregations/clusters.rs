//! One-pass clustering of numbers, for `variable_width_histogram`.
//!
//! The first numbers are buffered, then sorted into clusters of equal size. Each later number joins
//! the cluster with the nearest centroid, or starts a new cluster if it is far from all centroids.

/// A cluster with its bounds.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Cluster {
    pub(super) centroid: f64,
    pub(super) min: f64,
    pub(super) max: f64,
    pub(super) count: u64,
    /// The ordinals that its numbers were collected under.
    pub(super) ordinals: Vec<u32>,
}

impl Cluster {
    fn new(value: f64, ordinal: u32) -> Self {
        Cluster {
            centroid: value,
            min: value,
            max: value,
            count: 1,
            ordinals: vec![ordinal],
        }
    }

    fn add(&mut self, value: f64) {
        let count = self.count as f64;
        self.centroid = (self.centroid * count + value) / (count + 1.0);
        self.min = self.min.min(value);
        self.max = self.max.max(value);
        self.count += 1;
    }
}

/// The clusters of one owning bucket.
#[derive(Debug)]
pub(super) struct Clusters {
    /// Sorted by centroid once the buffer is full. Until then, each number has its own cluster.
    list: Vec<Cluster>,
    is_clustered: bool,
    /// `shard_size`
    limit: usize,
    /// `initial_buffer`
    buffer: usize,
}

impl Clusters {
    pub(super) fn new(limit: usize, buffer: usize) -> Self {
        Clusters {
            list: Vec::new(),
            is_clustered: false,
            limit,
            buffer,
        }
    }

    /// Adds a number, and returns the ordinal to collect its document under. That is `next` if the
    /// number starts a new cluster.
    pub(super) fn add(&mut self, value: f64, next: u32) -> u32 {
        if !self.is_clustered {
            self.list.push(Cluster::new(value, next));
            if self.list.len() >= self.buffer {
                self.group();
            }
            return next;
        }
        let behind = self
            .list
            .partition_point(|cluster| cluster.centroid < value);
        let distance = |at: usize| {
            self.list
                .get(at)
                .map_or(f64::INFINITY, |cluster| (cluster.centroid - value).abs())
        };
        let nearest = if behind > 0 && distance(behind - 1) <= distance(behind) {
            behind - 1
        } else {
            behind
        };
        if distance(nearest) > 2.0 * self.usual_distance() && self.list.len() < self.limit {
            self.list.insert(behind, Cluster::new(value, next));
            return next;
        }
        let Some(cluster) = self.list.get_mut(nearest) else {
            return next;
        };
        cluster.add(value);
        cluster.ordinals.first().copied().unwrap_or(next)
    }

    /// The mean distance between neighboring centroids.
    fn usual_distance(&self) -> f64 {
        match self.list.as_slice() {
            [first, .., last] => (last.centroid - first.centroid) / (self.list.len() - 1) as f64,
            _ => 0.0,
        }
    }

    /// Sorts the buffer into clusters of equal size. A quarter of `shard_size` is left for
    /// outliers.
    fn group(&mut self) {
        self.is_clustered = true;
        self.list.sort_by(|a, b| a.centroid.total_cmp(&b.centroid));
        let size = self
            .list
            .len()
            .div_ceil((self.limit.saturating_mul(3) / 4).max(1));
        if size <= 1 {
            return;
        }
        let clusters = self.list.chunks(size).filter_map(|members| {
            let (first, rest) = members.split_first()?;
            let mut group = first.clone();
            for member in rest {
                group.add(member.centroid);
                group.ordinals.extend(&member.ordinals);
            }
            Some(group)
        });
        self.list = clusters.collect();
    }

    /// The clusters, sorted by centroid.
    pub(super) fn finish(mut self) -> Vec<Cluster> {
        if !self.is_clustered {
            self.group();
        }
        self.list
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outliers_start_new_clusters_and_near_values_join() {
        let mut clusters = Clusters::new(8, 4);
        for (ordinal, value) in (0..).zip([30.0, 10.0, 20.0, 40.0, 11.0, 1_000.0, 999.0]) {
            clusters.add(value, ordinal);
        }
        let shown = |cluster: &Cluster| {
            (
                cluster.centroid,
                cluster.min,
                cluster.max,
                cluster.count,
                cluster.ordinals.clone(),
            )
        };
        assert_eq!(
            clusters.finish().iter().map(shown).collect::<Vec<_>>(),
            [
                (10.5, 10.0, 11.0, 2, vec![1]),
                (20.0, 20.0, 20.0, 1, vec![2]),
                (30.0, 30.0, 30.0, 1, vec![0]),
                (40.0, 40.0, 40.0, 1, vec![3]),
                (999.5, 999.0, 1_000.0, 2, vec![5]),
            ]
        );
    }

    #[test]
    fn initial_clusters_have_equal_size() {
        let mut clusters = Clusters::new(4, 6);
        for (ordinal, value) in (0..).zip([6.0, 5.0, 4.0, 3.0, 2.0, 1.0]) {
            clusters.add(value, ordinal);
        }
        let clusters = clusters.finish();
        assert_eq!(
            clusters
                .iter()
                .map(|group| group.centroid)
                .collect::<Vec<_>>(),
            [1.5, 3.5, 5.5]
        );
        assert_eq!(
            clusters.first().map(|group| group.ordinals.clone()),
            Some(vec![5, 4])
        );
    }
}
