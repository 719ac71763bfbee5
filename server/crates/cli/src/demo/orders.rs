//! The sample data: made-up orders of a shop.

use serde_json::{Value, json};
use std::ops::Range;
use tandem_common::env::rng;
use tandem_common::units::iso_time;

pub(super) const INDEX: &str = "orders";
/// The maximum number of orders that the first start loads.
pub(super) const SAMPLE_MAX: u64 = 1_000_000;
const HOUR_MILLIS: i64 = 3_600_000;

/// The name, the category and the price in cents. In all of these lists, earlier entries are chosen
/// more often.
const PRODUCTS: [(&str, &str, u64); 20] = [
    ("Espresso beans, dark roast", "pantry", 1_290),
    ("Dotted notebook with linen cover", "stationery", 1_450),
    ("Merino wool socks", "clothing", 1_690),
    ("Bicycle bell in polished brass", "cycling", 1_900),
    ("Green tea with jasmine", "pantry", 850),
    ("Cast iron frying pan", "kitchen", 4_490),
    ("Rechargeable bicycle light", "cycling", 3_450),
    ("Wildflower seeds for bees", "garden", 390),
    ("Fountain pen with a fine nib", "stationery", 5_800),
    ("Olive oil from the first pressing", "pantry", 1_750),
    ("Stoneware coffee mug", "kitchen", 1_400),
    ("Waterproof rain jacket", "clothing", 12_900),
    ("Copper watering can", "garden", 4_200),
    ("Hand grinder for coffee", "kitchen", 6_900),
    ("Canvas bicycle pannier", "cycling", 7_900),
    ("Watercolour set for travel", "stationery", 2_650),
    ("Lemon tree in a clay pot", "garden", 3_900),
    ("Hand-knitted wool scarf", "clothing", 4_900),
    ("Leather saddle", "cycling", 11_500),
    ("Tandem bicycle, racing green", "cycling", 189_000),
];
const CITIES: [&str; 12] = [
    "Lisbon",
    "Berlin",
    "Toronto",
    "Osaka",
    "Nairobi",
    "São Paulo",
    "Melbourne",
    "Kraków",
    "Mumbai",
    "Oslo",
    "Valparaíso",
    "Reykjavík",
];
const FIRST_NAMES: [&str; 12] = [
    "Ada", "Mateo", "Yuki", "Amara", "Noor", "Jonas", "Priya", "Léa", "Tomás", "Ingrid", "Kofi",
    "Mei",
];
const LAST_NAMES: [&str; 10] = [
    "Silva", "Tanaka", "Okafor", "Novak", "Larsen", "Haddad", "Moreau", "Rao", "Walsh", "Becker",
];
const PAYMENTS: [&str; 4] = ["card", "wallet", "transfer", "voucher"];
const STATUSES: [&str; 5] = ["delivered", "shipped", "paid", "returned", "cancelled"];
const NOTES: [&str; 8] = [
    "Please leave the parcel with the neighbours.",
    "A birthday present, so no invoice in the box.",
    "Ring twice, the doorbell is quiet.",
    "As little packaging as possible, thank you.",
    "The second one: the first was a great success.",
    "Deliver to the café on the ground floor.",
    "Needed before the weekend for a bicycle tour.",
    "Mind the dog. She is friendly, but she eats parcels.",
];
/// How busy the shop is in each hour of the day, in tenths of its peak.
const BUSY: [u64; 24] = [
    2, 1, 1, 1, 1, 2, 3, 5, 6, 7, 7, 8, 9, 8, 7, 6, 6, 7, 9, 10, 10, 8, 5, 3,
];

/// The body that creates the index.
pub(super) fn definition() -> Value {
    let keyword = json!({"type": "keyword"});
    let money = json!({"type": "double"});
    json!({
        "settings": {"index.number_of_shards": 2, "index.number_of_replicas": 1},
        "mappings": {"properties": {
            "@timestamp": {"type": "date"}, "product": {"type": "text", "fields": {"keyword": keyword}}, "note": {"type": "text"},
            "status": keyword, "category": keyword, "city": keyword, "customer": keyword, "payment": keyword,
            "quantity": {"type": "integer"}, "price": money, "total": money,
        }},
    })
}

/// Returns bulk lines for orders of the last three days. They have ids, so sending them is
/// idempotent.
pub(super) fn sample(ids: Range<u64>, now_millis: i64) -> String {
    let times = std::iter::repeat_with(|| now_millis - rng::below(72 * HOUR_MILLIS as u64) as i64);
    let times = times
        .filter(|millis| rng::below(10) < BUSY[(millis / HOUR_MILLIS).rem_euclid(24) as usize]);
    ids.zip(times)
        .map(|(id, millis)| {
            format!(
                "{{\"index\":{{\"_id\":\"{id}\"}}}}\n{}\n",
                order(millis, pick(&STATUSES))
            )
        })
        .collect()
}

/// Returns bulk lines for orders with the current time.
pub(super) fn fresh(count: u64, now_millis: i64) -> String {
    (0..count)
        .map(|_| format!("{{\"index\":{{}}}}\n{}\n", order(now_millis, "paid")))
        .collect()
}

fn order(millis: i64, status: &str) -> Value {
    let (product, category, cents) = pick(&PRODUCTS);
    let quantity = pick(&[1u64, 1, 2, 3, 4]);
    let mut order = json!({
        "@timestamp": iso_time(millis), "product": product, "category": category, "quantity": quantity,
        "price": cents as f64 / 100.0, "total": (cents * quantity) as f64 / 100.0, "status": status,
        "customer": format!("{} {}", pick(&FIRST_NAMES), pick(&LAST_NAMES)), "city": pick(&CITIES), "payment": pick(&PAYMENTS),
    });
    if rng::below(3) == 0 {
        order["note"] = pick(&NOTES).into();
    }
    order
}

/// Picks a random element of `all`, favouring earlier ones.
fn pick<T: Copy>(all: &[T]) -> T {
    let position = || rng::below(all.len() as u64) as usize;
    all[position().min(position())]
}
