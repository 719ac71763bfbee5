//! The attribute behind `tandem_common::boxed`.
//!
//! The crates `async-recursion` and `async-trait` do the same, but give each function its own lifetime bounds. The compiler keys its cache
//! of trait proofs by those bounds, so it would prove again for every function that the cluster state and the services are `Send`. That
//! would dominate the time of a type check. Here all borrowed arguments share one lifetime, which needs no bounds.

use proc_macro::TokenStream;
use quote::quote;
use syn::visit_mut::{self, VisitMut};
use syn::{ItemFn, Lifetime, Receiver, ReceiverKind, ReturnType, TypeReference, parse_macro_input, parse_quote};

/// Turns an `async fn` without generic parameters into a function that returns a boxed future.
#[proc_macro_attribute]
pub fn boxed(_arguments: TokenStream, item: TokenStream) -> TokenStream {
    let mut function = parse_macro_input!(item as ItemFn);
    let signature = &mut function.sig;
    signature.asyncness = None;
    signature.generics.params.push(parse_quote!('future));
    signature.inputs.iter_mut().for_each(|input| NameLifetimes.visit_fn_arg_mut(input));
    NameLifetimes.visit_return_type_mut(&mut signature.output);
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => quote!(#output),
    };
    signature.output = parse_quote!(-> ::core::pin::Pin<Box<dyn ::core::future::Future<Output = #output> + Send + 'future>>);
    let body = &function.block;
    function.block.stmts = parse_quote!(Box::pin(async move #body));
    quote!(#[must_use] #function).into()
}

/// Names the elided lifetimes `'future`. Those behind a reference stay elided, since they outlive it anyway.
struct NameLifetimes;

impl VisitMut for NameLifetimes {
    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(|| parse_quote!('future));
    }

    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        match &mut receiver.kind {
            ReceiverKind::Reference(_, lifetime, _) => *lifetime = Some(parse_quote!('future)),
            _ => visit_mut::visit_receiver_mut(self, receiver),
        }
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            *lifetime = parse_quote!('future);
        }
    }

    // The lifetimes in `Fn(&str)` belong to that signature.
    fn visit_parenthesized_generic_arguments_mut(&mut self, _arguments: &mut syn::ParenthesizedGenericArguments) {}
}
