//! The attributes behind `tandem_common::boxed` and the typed responses of the REST API.

use proc_macro::TokenStream;
use quote::quote;
use syn::visit_mut::{self, VisitMut};
use syn::{
    Field, GenericArgument, ItemFn, ItemStruct, Lifetime, PathArguments, Receiver, ReceiverKind,
    ReturnType, Type, TypeReference,
};
use syn::{parse_macro_input, parse_quote};

/// Turns an `async fn` without generic parameters into a function that returns a boxed future.
///
/// The crates `async-recursion` and `async-trait` do the same, but give each function its own
/// lifetime bounds. The compiler keys its cache of trait proofs by those bounds, so it would prove
/// again for every function that the cluster state and the services are `Send`. That would dominate
/// the time of a type check. Here all borrowed arguments share one lifetime, which needs no bounds.
#[proc_macro_attribute]
pub fn boxed(_arguments: TokenStream, item: TokenStream) -> TokenStream {
    if let Ok(mut function) = syn::parse::<ItemFn>(item.clone()) {
        box_future(&mut function.sig, Some(&mut *function.block));
        return quote!(#[must_use] #function).into();
    }
    // On a trait or its implementation, it applies to every `async fn`. The trait can then be used
    // as `dyn`.
    let mut item = parse_macro_input!(item as syn::Item);
    BoxMethods.visit_item_mut(&mut item);
    quote!(#item).into()
}

fn box_future(signature: &mut syn::Signature, body: Option<&mut syn::Block>) {
    if signature.asyncness.take().is_none() {
        return;
    }
    signature.generics.params.push(parse_quote!('future));
    signature
        .inputs
        .iter_mut()
        .for_each(|input| NameLifetimes.visit_fn_arg_mut(input));
    NameLifetimes.visit_return_type_mut(&mut signature.output);
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => quote!(#output),
    };
    signature.output = parse_quote!(-> ::core::pin::Pin<Box<dyn ::core::future::Future<Output = #output> + Send + 'future>>);
    if let Some(body) = body {
        body.stmts = parse_quote!(Box::pin(async move #body));
    }
}

struct BoxMethods;

impl VisitMut for BoxMethods {
    fn visit_trait_item_fn_mut(&mut self, method: &mut syn::TraitItemFn) {
        box_future(&mut method.sig, method.default.as_mut());
    }

    fn visit_impl_item_fn_mut(&mut self, method: &mut syn::ImplItemFn) {
        box_future(&mut method.sig, Some(&mut method.block));
    }
}

/// Names the elided lifetimes `'future`. Those behind a reference stay elided, since they outlive
/// it anyway.
struct NameLifetimes;

impl VisitMut for NameLifetimes {
    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference
            .lifetime
            .get_or_insert_with(|| parse_quote!('future));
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
    fn visit_parenthesized_generic_arguments_mut(
        &mut self,
        _arguments: &mut syn::ParenthesizedGenericArguments,
    ) {
    }
}

/// Derives `Serialize` and `JsonSchema` for a struct in a response. A field whose type is written
/// `Option<…>` is left out when it is `None`, and its schema has no `null`. A field that shows
/// `null` has an alias of `Option` as its type.
///
/// `serde_with` has the first half of this, and would bring a parser of attributes into the build
/// for it.
#[proc_macro_attribute]
pub fn response(_arguments: TokenStream, item: TokenStream) -> TokenStream {
    let mut item = parse_macro_input!(item as ItemStruct);
    for field in item.fields.iter_mut().filter(|field| !is_flattened(field)) {
        if let Some(inner) = option_of(&field.ty).map(|inner| quote!(#inner).to_string()) {
            field
                .attrs
                .push(parse_quote!(#[serde(skip_serializing_if = "Option::is_none")]));
            field.attrs.push(parse_quote!(#[schemars(with = #inner)]));
        }
    }
    quote!(#[derive(::serde::Serialize, ::schemars::JsonSchema)] #item).into()
}

/// A flattened `None` has no keys anyway, and its schema must stay optional.
fn is_flattened(field: &Field) -> bool {
    field.attrs.iter().any(|attribute| {
        attribute.path().is_ident("serde") && quote!(#attribute).to_string().contains("flatten")
    })
}

/// Returns the `T` of a type that is written `Option<T>`.
fn option_of(written: &Type) -> Option<&GenericArgument> {
    let Type::Path(written) = written else {
        return None;
    };
    match &written
        .path
        .segments
        .first()
        .filter(|segment| segment.ident == "Option")?
        .arguments
    {
        PathArguments::AngleBracketed(arguments) => arguments.args.first(),
        _ => None,
    }
}
