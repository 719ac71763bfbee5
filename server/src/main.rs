//! The binary. All logic is in the library, so that test binaries can run as the same program.

#[global_allocator]
static ALLOCATOR: tandem_search::Allocator = tandem_search::ALLOCATOR;

fn main() -> std::process::ExitCode {
    tandem_search::main()
}
