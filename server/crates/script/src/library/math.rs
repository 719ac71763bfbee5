//! `Math` and `Random`.

use super::{Members, Statics};
use crate::fault::{Flow, throw};
use crate::value::family::RANDOM;
use crate::value::{Object, Value};
use parking_lot::{Mutex, MutexGuard};
use tandem_common::env::rng;

/// The multiplier of the generator that Java specifies for `Random`.
const MULTIPLIER: u64 = 0x5_DEEC_E66D;

pub(super) const MEMBERS: Members = &[
    (
        RANDOM,
        "nextInt/0 nextInt/1 nextLong/0 nextDouble/0 nextFloat/0 nextBoolean/0",
        |call| {
            draw(
                call.this,
                call.name,
                call.args.first().map(Value::int).transpose()?,
            )
        },
    ),
    (RANDOM, "setSeed/1", |call| {
        state(call.this)?.seed = call.long(0)? as u64 ^ MULTIPLIER;
        state(call.this)?.gaussian = None;
        Ok(Value::Null)
    }),
    (RANDOM, "nextGaussian/0", |call| {
        gaussian(call.this).map(Value::Double)
    }),
];

/// The state of a `Random`.
#[derive(Debug)]
pub struct Random {
    seed: u64,
    /// Normal values are drawn in pairs.
    gaussian: Option<f64>,
}

pub(super) const STATICS: Statics = &[
    // These two rows serve method references. A direct call compiles to the function itself.
    (
        "Math",
        "abs/1 ceil/1 floor/1 rint/1 signum/1 sqrt/1 cbrt/1 exp/1 log/1 log10/1 log1p/1 sin/1 cos/1 tan/1",
        |call| {
            call.double(0)
                .map(|x| unary(call.name).map(|function| function(x)).into())
        },
    ),
    ("Math", "max/2 min/2 pow/2 hypot/2 atan2/2", |call| {
        let x = call.double(0)?;
        let y = call.double(1)?;
        Ok(binary(call.name).map(|function| function(x, y)).into())
    }),
    ("Math StrictMath", "scalb/2", |call| {
        Ok((call.double(0)? * 2_f64.powi(call.int(1)?)).into())
    }),
    ("Math StrictMath", "round/1", |call| {
        call.double(0).map(|x| {
            Value::Long(if x - x.floor() >= 0.5 {
                x.ceil()
            } else {
                x.floor()
            } as i64)
        })
    }),
    ("Math", "random/0", |_| {
        Ok(((rng::next_u64() >> 11) as f64 / (1_u64 << 53) as f64).into())
    }),
    ("Random", "new/0", |_| random()),
    ("Random", "new/1", |call| {
        seeded(call.long(0)? as u64 ^ MULTIPLIER)
    }),
];

pub(crate) fn unary(name: &str) -> Option<fn(f64) -> f64> {
    Some(match name {
        "abs" => f64::abs,
        "acos" => f64::acos,
        "asin" => f64::asin,
        "atan" => f64::atan,
        "cbrt" => f64::cbrt,
        "ceil" => f64::ceil,
        "cos" => f64::cos,
        "cosh" => f64::cosh,
        "exp" => f64::exp,
        "expm1" => f64::exp_m1,
        "floor" => f64::floor,
        "log" => f64::ln,
        "log10" => f64::log10,
        "log1p" => f64::ln_1p,
        "nextDown" => f64::next_down,
        "nextUp" => f64::next_up,
        "rint" => f64::round_ties_even,
        "signum" => |x| if x == 0.0 { x } else { x.signum() },
        "sin" => f64::sin,
        "sinh" => f64::sinh,
        "sqrt" => f64::sqrt,
        "tan" => f64::tan,
        "tanh" => f64::tanh,
        "toDegrees" => f64::to_degrees,
        "toRadians" => f64::to_radians,
        "ulp" => |x| {
            if x.is_finite() {
                x.abs().next_up().min(f64::MAX) - x.abs().min(f64::MAX.next_down())
            } else {
                x.abs()
            }
        },
        _ => return None,
    })
}

pub(crate) fn binary(name: &str) -> Option<fn(f64, f64) -> f64> {
    Some(match name {
        "atan2" => f64::atan2,
        "copySign" => f64::copysign,
        "hypot" => f64::hypot,
        "pow" => f64::powf,
        "IEEEremainder" => |x, y| (-(x / y).round_ties_even()).mul_add(y, x),
        "nextAfter" => |x, y| match x.partial_cmp(&y) {
            Some(std::cmp::Ordering::Less) => x.next_up(),
            Some(std::cmp::Ordering::Greater) => x.next_down(),
            _ => x + (y - x),
        },
        "max" => |x, y| {
            if x.is_nan() || y.is_nan() {
                f64::NAN
            } else {
                std::cmp::max_by(x, y, f64::total_cmp)
            }
        },
        "min" => |x, y| {
            if x.is_nan() || y.is_nan() {
                f64::NAN
            } else {
                std::cmp::min_by(x, y, f64::total_cmp)
            }
        },
        _ => return None,
    })
}

pub(super) fn random() -> Flow<Value> {
    seeded(rng::next_u64())
}

fn seeded(seed: u64) -> Flow<Value> {
    Object::Random(Mutex::new(Random {
        seed,
        gaussian: None,
    }))
    .value()
}

fn state(random: &Value) -> Flow<MutexGuard<'_, Random>> {
    if let Some(Object::Random(state)) = random.as_object() {
        Ok(state.lock())
    } else {
        Err(random.class_cast_fault("java.util.Random"))
    }
}

/// The polar method, as Java specifies it.
fn gaussian(random: &Value) -> Flow<f64> {
    if let Some(second) = state(random)?.gaussian.take() {
        return Ok(second);
    }
    let coordinate = || {
        draw(random, "nextDouble", None)?
            .double()
            .map(|number| 2.0 * number - 1.0)
    };
    loop {
        let x = coordinate()?;
        let y = coordinate()?;
        let square = x * x + y * y;
        if square > 0.0 && square < 1.0 {
            let factor = (-2.0 * square.ln() / square).sqrt();
            state(random)?.gaussian = Some(y * factor);
            return Ok(x * factor);
        }
    }
}

pub(super) fn draw(random: &Value, method: &str, bound: Option<i32>) -> Flow<Value> {
    let mut state = state(random)?;
    let seed = &mut state.seed;
    let mut bits = |count: u32| {
        *seed = seed.wrapping_mul(MULTIPLIER).wrapping_add(11) % (1 << 48);
        i64::from((*seed >> (48 - count)) as i32)
    };
    Ok(match (method, i64::from(bound.unwrap_or(1))) {
        ("nextBoolean", _) => (bits(1) == 1).into(),
        ("nextLong", _) => (bits(32) << 32).wrapping_add(bits(32)).into(),
        ("nextFloat", _) => (bits(24) as f32 / (1 << 24) as f32).into(),
        ("nextDouble", _) => (((bits(26) << 27) + bits(27)) as f64 / (1_u64 << 53) as f64).into(),
        _ if bound.is_none() => Value::Int(bits(32) as i32),
        (_, ..=0) => throw!(IllegalArgument, "bound must be positive"),
        (_, bound) if bound.count_ones() == 1 => Value::Int(((bound * bits(31)) >> 31) as i32),
        (_, bound) => std::iter::repeat_with(|| bits(31))
            .find(|drawn| *drawn < (1 << 31) / bound * bound)
            .map(|drawn| (drawn % bound) as i32)
            .into(),
    })
}
