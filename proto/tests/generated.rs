//! `src/generated` is what the `.proto` files give. `TANDEM_WRITE_DOCS=1` writes it anew.
#![allow(
    clippy::disallowed_methods,
    reason = "this crate is below `common::env`"
)]

use prost_build::{Config, Module, Service, ServiceGenerator};
use std::path::Path;

/// Writes each service as a call of `service!`.
struct Services;

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        let name = &service.name;
        let full_name = format!("{}.{}", service.package, service.proto_name);
        *code += &format!(
            "crate::service::service! {{\n    {name}, {name}Server, {name}Client, \"{full_name}\";\n"
        );
        for method in &service.methods {
            let kind = match (method.client_streaming, method.server_streaming) {
                (false, false) => "unary",
                (false, true) => "server_streaming",
                (true, true) => "streaming",
                (true, false) => {
                    panic!("`service!` has no streams of requests with a single response")
                }
            };
            let path = format!("/{full_name}/{}", method.proto_name);
            *code += &format!(
                "    {kind} {} \"{path}\" ({}) -> {};\n",
                method.name, method.input_type, method.output_type
            );
        }
        *code += "}\n";
    }
}

#[test]
fn the_generated_code_is_current() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let names = [
        "history", "cluster", "shard", "moment", "metadata", "lead", "region",
    ]
    .map(|name| format!("{name}.proto"));
    let files = protox::compile(names, [root.join("proto")]).unwrap().file;
    let requests = files
        .into_iter()
        .map(|file| (Module::from_protobuf_package_name(file.package()), file))
        .collect();
    for (module, code) in Config::new()
        .bytes(["."])
        .service_generator(Box::new(Services))
        .generate(requests)
        .unwrap()
    {
        let path = root.join("src/generated").join(module.to_file_name_or("_"));
        if std::env::var_os("TANDEM_WRITE_DOCS").is_some() {
            std::fs::write(&path, &code).unwrap();
        }
        assert!(
            std::fs::read_to_string(&path).unwrap() == code,
            "{} is out of date; run this test with TANDEM_WRITE_DOCS=1",
            path.display()
        );
    }
}
