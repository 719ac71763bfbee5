//! Static types, the classes of values, and casts.

use super::{ListKind, Object, Order, TimeKind, Value};
use crate::fault::{Fault, Flow, fault, throw};
use family::*;
use std::fmt;
use tandem_common::script_failure::Exception;

/// A set of the bits in [`family`].
pub(crate) type Families = u64;

/// Every value but `null` belongs to one family. A class or an interface is a set of families.
pub(crate) mod family {
    use super::Families;

    macro_rules! bits {
        ($bit:expr;) => {};
        ($bit:expr; $name:ident $($rest:ident)*) => {
            pub(crate) const $name: Families = $bit;
            bits!($name << 1; $($rest)*);
        };
    }

    bits!(1; BOOLEAN CHARACTER NUMBER BIG_INTEGER STRING BUILDER BYTES LIST DOC_VALUES SET VALUES ARRAY MAP ENTRY STREAM OPTIONAL ITERATOR
        FUNCTION COLLECTOR PATTERN MATCHER ZONED INSTANT LOCAL_DATE_TIME LOCAL_DATE LOCAL_TIME DATE DURATION ZONE FORMATTER SIMPLE_FORMAT
        CONSTANT POINT RANDOM EXCEPTION DOC EXPLANATION TOKEN BIG_DECIMAL MATH_CONTEXT NUMBER_FORMAT SYMBOLS LOCALE YEAR YEAR_MONTH
        MONTH_DAY PERIOD WEEK_FIELDS WEEK_FIELD ADJUSTER RANGE FORMAT_BUILDER CALENDAR JOINER TOKENIZER STATISTICS ENCODER DECODER);

    pub(crate) const ANY: Families = Families::MAX;
    pub(crate) const ANY_LIST: Families = LIST | DOC_VALUES;
    pub(crate) const COLLECTION: Families = ANY_LIST | SET | VALUES;
    pub(crate) const TEMPORAL: Families =
        ZONED | INSTANT | LOCAL_DATE_TIME | LOCAL_DATE | LOCAL_TIME | YEAR | YEAR_MONTH | MONTH_DAY;
    pub(crate) const ANY_NUMBER: Families = NUMBER | BIG_INTEGER | BIG_DECIMAL;
    pub(crate) const COMPARABLE: Families =
        BOOLEAN | CHARACTER | ANY_NUMBER | STRING | TEMPORAL | DATE | DURATION | CONSTANT;
}

/// The classes that a script can name, besides boxes and exceptions. Those without a family have
/// only static members.
const CLASSES: &[(Families, &str)] = &[
    (ANY, "java.lang.Object"),
    (COMPARABLE, "java.lang.Comparable"),
    (ANY_NUMBER, "java.lang.Number"),
    (BIG_INTEGER, "java.math.BigInteger"),
    (BIG_DECIMAL, "java.math.BigDecimal"),
    (MATH_CONTEXT, "java.math.MathContext"),
    (STRING, "java.lang.String java.util.UUID"),
    (STRING | BUILDER, "java.lang.CharSequence"),
    (
        BUILDER,
        "java.lang.StringBuilder java.lang.StringBuffer java.lang.Appendable",
    ),
    (BYTES, "org.apache.lucene.util.BytesRef"),
    (
        LIST,
        "java.util.ArrayList java.util.LinkedList java.util.ArrayDeque java.util.Deque java.util.Queue java.util.Stack java.util.Vector",
    ),
    (ANY_LIST, "java.util.List java.util.AbstractList"),
    (DOC_VALUES, "org.opensearch.index.fielddata.ScriptDocValues"),
    (
        SET,
        "java.util.HashSet java.util.Set java.util.LinkedHashSet java.util.TreeSet java.util.SortedSet",
    ),
    (SET, "java.util.NavigableSet java.util.AbstractSet"),
    (
        COLLECTION,
        "java.util.Collection java.lang.Iterable java.util.AbstractCollection",
    ),
    (
        MAP,
        "java.util.HashMap java.util.LinkedHashMap java.util.TreeMap java.util.SortedMap",
    ),
    (
        MAP,
        "java.util.NavigableMap java.util.AbstractMap java.util.Hashtable",
    ),
    (MAP | DOC, "java.util.Map"),
    (
        ENTRY,
        "java.util.Map.Entry java.util.AbstractMap.SimpleEntry java.util.AbstractMap.SimpleImmutableEntry",
    ),
    (
        STREAM,
        "java.util.stream.Stream java.util.stream.IntStream java.util.stream.LongStream java.util.stream.DoubleStream",
    ),
    (
        OPTIONAL,
        "java.util.Optional java.util.OptionalInt java.util.OptionalLong java.util.OptionalDouble",
    ),
    (ITERATOR, "java.util.Iterator java.util.ListIterator"),
    (
        FUNCTION,
        "java.util.function.Function java.util.function.BiFunction java.util.function.Predicate java.util.Comparator",
    ),
    (
        FUNCTION,
        "java.util.function.Supplier java.util.function.Consumer java.util.function.BiConsumer",
    ),
    (
        FUNCTION,
        "java.util.function.BiPredicate java.util.function.UnaryOperator java.util.function.BinaryOperator",
    ),
    (
        FUNCTION,
        "java.util.function.ToIntFunction java.util.function.ToLongFunction java.util.function.ToDoubleFunction",
    ),
    (
        FUNCTION,
        "java.util.function.IntFunction java.util.function.IntPredicate java.util.function.IntConsumer",
    ),
    (
        FUNCTION,
        "java.util.function.IntUnaryOperator java.util.function.IntBinaryOperator java.util.function.LongFunction",
    ),
    (
        FUNCTION,
        "java.util.function.LongPredicate java.util.function.LongUnaryOperator java.util.function.LongBinaryOperator",
    ),
    (
        FUNCTION,
        "java.util.function.DoubleFunction java.util.function.DoublePredicate java.util.function.DoubleUnaryOperator",
    ),
    (FUNCTION, "java.util.function.DoubleBinaryOperator"),
    (COLLECTOR, "java.util.stream.Collector"),
    (PATTERN, "java.util.regex.Pattern"),
    (MATCHER, "java.util.regex.Matcher"),
    (
        ZONED,
        "java.time.ZonedDateTime java.time.OffsetDateTime java.time.chrono.ChronoZonedDateTime",
    ),
    (INSTANT, "java.time.Instant"),
    (LOCAL_DATE_TIME, "java.time.LocalDateTime"),
    (
        LOCAL_DATE,
        "java.time.LocalDate java.time.chrono.ChronoLocalDate",
    ),
    (LOCAL_TIME, "java.time.LocalTime"),
    (
        TEMPORAL,
        "java.time.temporal.Temporal java.time.temporal.TemporalAccessor",
    ),
    (DATE, "java.util.Date"),
    (DURATION, "java.time.Duration"),
    (
        ZONE,
        "java.time.ZoneId java.time.ZoneOffset java.util.TimeZone java.time.zone.ZoneRules",
    ),
    (FORMATTER, "java.time.format.DateTimeFormatter"),
    (
        SIMPLE_FORMAT,
        "java.text.SimpleDateFormat java.text.DateFormat",
    ),
    (
        CONSTANT,
        "java.time.DayOfWeek java.time.Month java.time.format.TextStyle java.time.format.ResolverStyle",
    ),
    (
        CONSTANT,
        "java.time.format.SignStyle java.math.RoundingMode java.text.Normalizer.Form",
    ),
    (
        CONSTANT,
        "java.time.temporal.ChronoUnit java.time.temporal.ChronoField java.time.temporal.IsoFields",
    ),
    (
        CONSTANT | WEEK_FIELD,
        "java.time.temporal.TemporalField java.time.temporal.TemporalUnit java.lang.Enum",
    ),
    (
        CONSTANT | ADJUSTER | TEMPORAL,
        "java.time.temporal.TemporalAdjuster",
    ),
    (YEAR, "java.time.Year"),
    (YEAR_MONTH, "java.time.YearMonth"),
    (MONTH_DAY, "java.time.MonthDay"),
    (PERIOD, "java.time.Period"),
    (PERIOD | DURATION, "java.time.temporal.TemporalAmount"),
    (WEEK_FIELDS, "java.time.temporal.WeekFields"),
    (RANGE, "java.time.temporal.ValueRange"),
    (FORMAT_BUILDER, "java.time.format.DateTimeFormatterBuilder"),
    (CALENDAR, "java.util.GregorianCalendar java.util.Calendar"),
    (LOCALE, "java.util.Locale"),
    (
        NUMBER_FORMAT,
        "java.text.DecimalFormat java.text.NumberFormat",
    ),
    (NUMBER_FORMAT | SIMPLE_FORMAT, "java.text.Format"),
    (SYMBOLS, "java.text.DecimalFormatSymbols"),
    (JOINER, "java.util.StringJoiner"),
    (TOKENIZER, "java.util.StringTokenizer"),
    (
        STATISTICS,
        "java.util.IntSummaryStatistics java.util.LongSummaryStatistics java.util.DoubleSummaryStatistics",
    ),
    (ENCODER, "java.util.Base64.Encoder"),
    (DECODER, "java.util.Base64.Decoder"),
    (POINT, "org.opensearch.common.geo.GeoPoint"),
    (RANDOM, "java.util.Random"),
    (
        0,
        "java.lang.Math java.lang.System java.util.Arrays java.util.Collections java.util.Objects java.lang.StrictMath",
    ),
    (
        0,
        "java.util.Base64 java.text.Normalizer java.time.temporal.TemporalAdjusters",
    ),
    (
        0,
        "java.util.stream.Collectors org.opensearch.painless.api.Debug org.opensearch.ingest.common.Processors",
    ),
    (
        0,
        "org.opensearch.search.aggregations.pipeline.MovingFunctions",
    ),
];

/// The primitive types. The numeric ones are in the order of promotion.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub(crate) enum Primitive {
    Boolean,
    Byte,
    Short,
    Char,
    Int,
    Long,
    Float,
    Double,
}

const PRIMITIVES: [(Primitive, &str, &str); 8] = [
    (Primitive::Boolean, "boolean", "java.lang.Boolean"),
    (Primitive::Byte, "byte", "java.lang.Byte"),
    (Primitive::Short, "short", "java.lang.Short"),
    (Primitive::Char, "char", "java.lang.Character"),
    (Primitive::Int, "int", "java.lang.Integer"),
    (Primitive::Long, "long", "java.lang.Long"),
    (Primitive::Float, "float", "java.lang.Float"),
    (Primitive::Double, "double", "java.lang.Double"),
];

impl Primitive {
    pub(crate) fn casts_to(self, target: Primitive, cast: Cast) -> bool {
        let are_numbers = self != Primitive::Boolean && target != Primitive::Boolean;
        self == target
            || (are_numbers
                && (cast == Cast::Explicit || (self < target && target != Primitive::Char)))
    }
}

/// Whether a cast is written in the source, and so may narrow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cast {
    Implicit,
    Explicit,
}

/// The static type of a variable or an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Def,
    Void,
    Primitive(Primitive),
    Boxed(Primitive),
    Class(&'static str, Families),
    Exception(Exception),
    /// Arrays of references, and so of arrays, are not told apart.
    Array(Option<Primitive>),
}

impl Type {
    pub(crate) const BOOLEAN: Type = Type::Primitive(Primitive::Boolean);
    pub(crate) const INT: Type = Type::Primitive(Primitive::Int);
    pub(crate) const DOUBLE: Type = Type::Primitive(Primitive::Double);
    pub(crate) const NUMBER: Type = Type::Class("java.lang.Number", ANY_NUMBER);
    pub(crate) const STRING: Type = Type::Class("java.lang.String", STRING);
    pub(crate) const CHAR_SEQUENCE: Type = Type::Class("java.lang.CharSequence", STRING | BUILDER);
    pub(crate) const TOKEN: Type = Type::Class(
        "org.opensearch.analysis.common.AnalysisPredicateScript.Token",
        TOKEN,
    );

    /// Looks up a simple or a qualified name.
    pub(crate) fn named(name: &str) -> Option<Type> {
        if name == "def" {
            return Some(Type::Def);
        }
        if !name.contains(char::is_uppercase) {
            return PRIMITIVES
                .iter()
                .find(|(_, keyword, _)| *keyword == name)
                .map(|(primitive, ..)| Type::Primitive(*primitive));
        }
        let boxes = PRIMITIVES
            .iter()
            .map(|(primitive, ..)| Type::Boxed(*primitive));
        let classes = CLASSES.iter().flat_map(|(families, names)| {
            names.split(' ').map(|class| Type::Class(class, *families))
        });
        let exceptions = Exception::ALL
            .iter()
            .filter(|class| class.is_a(Exception::Any))
            .map(|class| Type::Exception(*class));
        boxes.chain(classes).chain(exceptions).find(|class| {
            class.name().ends_with(name) && [class.name(), class.simple_name()].contains(&name)
        })
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Type::Def => "def",
            Type::Void => "void",
            Type::Primitive(primitive) => PRIMITIVES[primitive as usize].1,
            Type::Boxed(primitive) => PRIMITIVES[primitive as usize].2,
            Type::Class(name, _) => name,
            Type::Exception(class) => class.class(),
            Type::Array(_) => "def[]",
        }
    }

    /// The name of a class without its package.
    pub(crate) fn simple_name(self) -> &'static str {
        self.name()
            .trim_start_matches(|letter: char| !letter.is_ascii_uppercase())
    }

    pub(crate) fn primitive(self) -> Option<Primitive> {
        if let Type::Primitive(primitive) = self {
            Some(primitive)
        } else {
            None
        }
    }

    pub(crate) fn families(self) -> Families {
        match self {
            Type::Def => ANY,
            Type::Void => 0,
            Type::Primitive(primitive) | Type::Boxed(primitive) => {
                Type::Primitive(primitive).zero().family()
            }
            Type::Class(_, families) => families,
            Type::Exception(_) => EXCEPTION,
            Type::Array(_) => ARRAY,
        }
    }

    /// The value of a variable without an initializer.
    pub(crate) fn zero(self) -> Value {
        match self {
            Type::BOOLEAN => Value::Bool(false),
            Type::Primitive(primitive) => Value::Int(0)
                .to_primitive(primitive, Cast::Explicit)
                .unwrap_or_default(),
            _ => Value::Null,
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Array(Some(element)) => write!(out, "{}[]", Type::Primitive(*element)),
            _ => out.write_str(self.name()),
        }
    }
}

impl Value {
    pub(crate) fn family(&self) -> Families {
        match self {
            Value::Null => 0,
            Value::Bool(_) => BOOLEAN,
            Value::Char(_) => CHARACTER,
            Value::Byte(_)
            | Value::Short(_)
            | Value::Int(_)
            | Value::Long(_)
            | Value::Float(_)
            | Value::Double(_) => NUMBER,
            Value::Point(..) => POINT,
            Value::Zone(_) => ZONE,
            Value::Constant(..) => CONSTANT,
            Value::Doc => DOC,
            Value::Explanation => EXPLANATION,
            Value::Text(_) => STRING,
            Value::Map(_) => MAP,
            Value::Set(_) => SET,
            Value::Time(time) => time_family(time.kind),
            Value::List(list) => list_family(list.kind),
            Value::Object(object) => object_family(object),
        }
    }

    pub(crate) fn is(&self, families: Families) -> bool {
        self.family() & families != 0
    }

    #[inline]
    pub(crate) fn primitive(&self) -> Option<Primitive> {
        Some(match self {
            Value::Bool(_) => Primitive::Boolean,
            Value::Byte(_) => Primitive::Byte,
            Value::Short(_) => Primitive::Short,
            Value::Char(_) => Primitive::Char,
            Value::Int(_) => Primitive::Int,
            Value::Long(_) => Primitive::Long,
            Value::Float(_) => Primitive::Float,
            Value::Double(_) => Primitive::Double,
            _ => return None,
        })
    }

    /// The qualified name of the Java class.
    pub fn class_name(&self) -> &'static str {
        match (self, self.primitive(), self.as_object()) {
            (_, Some(primitive), _) => Type::Boxed(primitive).name(),
            (_, _, Some(Object::Exception(fault))) => fault.class.class(),
            (Value::Null, ..) => "null",
            (Value::Constant(enumeration, _), ..) => enumeration.class,
            _ if let Some(class) = self.record_class() => class.name,
            (Value::Map(map), ..) if map.order == Order::Insertion => "java.util.LinkedHashMap",
            _ => {
                let classes = CLASSES
                    .iter()
                    .find(|(families, _)| *families == self.family());
                classes
                    .and_then(|(_, names)| names.split(' ').next())
                    .unwrap_or("java.lang.Object")
            }
        }
    }

    pub(crate) fn is_instance(&self, target: Type) -> bool {
        match (self, target) {
            (_, Type::Primitive(primitive) | Type::Boxed(primitive)) => {
                self.primitive() == Some(primitive)
            }
            (_, Type::Exception(class)) => {
                matches!(self.as_object(), Some(Object::Exception(fault)) if fault.class.is_a(class))
            }
            (Value::List(list), Type::Array(element)) => list.kind == ListKind::Array(element),
            (Value::Constant(enumeration, _), Type::Class(name, CONSTANT)) => {
                enumeration.class == name
            }
            _ => self.is(target.families()),
        }
    }

    pub(crate) fn cast(self, target: Type, cast: Cast) -> Flow<Value> {
        match (&self, target) {
            (_, Type::Primitive(primitive)) => self.to_primitive(primitive, cast),
            (Value::Null, _) | (_, Type::Def | Type::Void) => Ok(self),
            (_, Type::Boxed(primitive)) => self.to_primitive(primitive, cast),
            _ if self.is_instance(target) => Ok(self),
            (Value::Char(_), Type::STRING) if cast == Cast::Explicit => {
                Value::new_text(&self.string()?)
            }
            (_, Type::STRING) => Err(self.cannot_cast(target, cast)),
            _ => Err(self.class_cast_fault(target.name())),
        }
    }

    pub(crate) fn to_primitive(&self, target: Primitive, cast: Cast) -> Flow<Value> {
        if let (Value::Text(text), Primitive::Char, Cast::Explicit) = (self, target, cast) {
            let mut units = text.encode_utf16();
            let (Some(unit), None) = (units.next(), units.next()) else {
                throw!(
                    ClassCast,
                    "cannot cast java.lang.String with length not equal to one to char"
                );
            };
            return Ok(Value::Char(unit));
        }
        let source = self
            .primitive()
            .or_else(|| self.is(BIG_INTEGER).then_some(Primitive::Long));
        let source = source.or_else(|| {
            (self.is(BIG_DECIMAL) && cast == Cast::Explicit).then_some(Primitive::Long)
        });
        if !source.is_some_and(|source| source.casts_to(target, cast)) {
            return Err(self.cannot_cast(Type::Primitive(target), cast));
        }
        let long = self.as_i64().unwrap_or(0);
        let double = self.as_f64().unwrap_or(0.0);
        // A fraction saturates at the bounds of `int`; an integer wraps.
        let int = if source >= Some(Primitive::Float) {
            double as i32
        } else {
            long as i32
        };
        Ok(match target {
            Primitive::Boolean => self.clone(),
            Primitive::Byte => Value::Byte(int as i8),
            Primitive::Short => Value::Short(int as i16),
            Primitive::Char => Value::Char(int as u16),
            Primitive::Int => Value::Int(int),
            Primitive::Long => Value::Long(long),
            Primitive::Float => Value::Float(double as f32),
            Primitive::Double => Value::Double(double),
        })
    }

    #[cold]
    pub(super) fn cannot_cast(&self, target: Type, cast: Cast) -> Box<Fault> {
        let source = self.primitive().map_or(self.class_name(), |primitive| {
            Type::Primitive(primitive).name()
        });
        match cast {
            _ if self.is_null() => Value::null_fault("value"),
            _ if target == Type::BOOLEAN => {
                fault!(ClassCast, "cannot cast def [{source}] to boolean")
            }
            Cast::Implicit => fault!(
                ClassCast,
                "cannot implicitly cast def [{source}] to {target}"
            ),
            Cast::Explicit => fault!(
                ClassCast,
                "cannot explicitly cast def [{source}] to {target}"
            ),
        }
    }

    /// The exception for a value that is not of the expected class.
    #[cold]
    pub(crate) fn class_cast_fault(&self, class: &str) -> Box<Fault> {
        if self.is_null() {
            Value::null_fault("value")
        } else {
            fault!(
                ClassCast,
                "class {} cannot be cast to class {class}",
                self.class_name()
            )
        }
    }

    pub(crate) fn null_fault(role: &str) -> Box<Fault> {
        fault!(
            NullPointer,
            "Cannot invoke \"Object.getClass()\" because \"{role}\" is null"
        )
    }
}

fn time_family(kind: TimeKind) -> Families {
    match kind {
        TimeKind::Zoned => ZONED,
        TimeKind::Instant => INSTANT,
        TimeKind::LocalDateTime => LOCAL_DATE_TIME,
        TimeKind::LocalDate => LOCAL_DATE,
        TimeKind::LocalTime => LOCAL_TIME,
        TimeKind::Date => DATE,
        TimeKind::Duration => DURATION,
        TimeKind::Year => YEAR,
        TimeKind::YearMonth => YEAR_MONTH,
        TimeKind::MonthDay => MONTH_DAY,
    }
}

fn list_family(kind: ListKind) -> Families {
    match kind {
        ListKind::List | ListKind::Stack => LIST,
        ListKind::Record(class) => class.family,
        ListKind::DocValues => DOC_VALUES,
        ListKind::Array(_) => ARRAY,
        ListKind::Keys | ListKind::Entries => SET,
        ListKind::Values => VALUES,
        ListKind::Entry => ENTRY,
        ListKind::Token => TOKEN,
        ListKind::Stream(_) => STREAM,
        ListKind::Optional(_) => OPTIONAL,
        ListKind::Iterator => ITERATOR,
        ListKind::Lambda(_) | ListKind::Reference(_) | ListKind::Function(_) => FUNCTION,
        ListKind::Collector(_) => COLLECTOR,
    }
}

fn object_family(object: &Object) -> Families {
    match object {
        Object::BigInteger(_) => BIG_INTEGER,
        Object::BigDecimal(_) => BIG_DECIMAL,
        Object::Locale(_) => LOCALE,
        Object::NumberFormat(_) => NUMBER_FORMAT,
        Object::Bytes(_) => BYTES,
        Object::Builder(_) => BUILDER,
        Object::Pattern(_) => PATTERN,
        Object::Matcher(_) => MATCHER,
        Object::Formatter(_) => FORMATTER,
        Object::SimpleDateFormat(_) => SIMPLE_FORMAT,
        Object::Random(_) => RANDOM,
        Object::Exception(_) => EXCEPTION,
    }
}
