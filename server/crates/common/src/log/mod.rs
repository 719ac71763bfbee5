//! The log macros. They are those of `tracing`, under the targets that operators know from
//! `logger.*` and `TANDEM_LOG`.

pub mod loggers;
pub mod target;

#[doc(hidden)]
#[macro_export]
macro_rules! __log {
    ($level:ident, $($arguments:tt)*) => {
        ::tracing::$level!(
            target: {
                const TARGET: &$crate::log::target::Target = &$crate::log::target::Target::of(module_path!());
                TARGET.as_str()
            },
            $($arguments)*
        )
    };
}

/// Data or availability is at risk.
#[doc(hidden)]
#[macro_export]
macro_rules! __error {
    ($($arguments:tt)*) => { $crate::__log!(error, $($arguments)*) };
}

/// Something unexpected happened, and the node has recovered.
#[doc(hidden)]
#[macro_export]
macro_rules! __warn {
    ($($arguments:tt)*) => { $crate::__log!(warn, $($arguments)*) };
}

/// An operator would note it.
#[doc(hidden)]
#[macro_export]
macro_rules! __info {
    ($($arguments:tt)*) => { $crate::__log!(info, $($arguments)*) };
}

/// It helps to find a fault.
#[doc(hidden)]
#[macro_export]
macro_rules! __debug {
    ($($arguments:tt)*) => { $crate::__log!(debug, $($arguments)*) };
}

/// It follows single steps.
#[doc(hidden)]
#[macro_export]
macro_rules! __trace {
    ($($arguments:tt)*) => { $crate::__log!(trace, $($arguments)*) };
}

#[doc(inline)]
pub use crate::{
    __debug as debug, __error as error, __info as info, __trace as trace, __warn as warn,
};
