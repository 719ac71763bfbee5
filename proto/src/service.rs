//! Declares a service: the trait of its handlers, its server and its client.

/// A row has the kind of a call, its name in Rust, its path, and its messages.
macro_rules! service {
    (@served streaming $request:ty) => { tonic::Streaming<$request> };
    (@served $kind:ident $request:ty) => { $request };
    (@answered unary $response:ty) => { $response };
    (@answered $kind:ident $response:ty) => { $crate::ResponseStream<$response> };
    (@sent streaming $request:ty) => { impl futures::Stream<Item = $request> + Send + 'static };
    (@sent $kind:ident $request:ty) => { $request };
    (@received unary $response:ty) => { $response };
    (@received $kind:ident $response:ty) => { tonic::Streaming<$response> };
    ($Service:ident, $Server:ident, $Client:ident, $name:literal; $($kind:ident $method:ident $path:literal ($request:ty) -> $response:ty;)+) => {
        #[doc = concat!("The handlers of `", $name, "`.")]
        #[tonic::async_trait]
        pub trait $Service: Send + Sync + 'static {
            $(async fn $method(
                &self,
                request: tonic::Request<$crate::service::service!(@served $kind $request)>,
            ) -> Result<tonic::Response<$crate::service::service!(@answered $kind $response)>, tonic::Status>;)+
        }

        #[doc = concat!("Serves `", $name, "`.")]
        pub struct $Server<T>(T);

        impl<T: $Service> $Server<T> {
            pub fn new(handlers: T) -> $crate::Server<Self> {
                $crate::Server::new(Self(handlers))
            }
        }

        impl<T: $Service> $crate::Dispatch for $Server<T> {
            const NAME: &'static str = $name;

            fn dispatch(self: std::sync::Arc<Self>, call: $crate::server::Call) -> $crate::server::Answer {
                match call.path() {
                    $($path => call.$kind(self, |server, request| server.0.$method(request)),)+
                    _ => $crate::server::Call::unimplemented(),
                }
            }
        }

        #[doc = concat!("Calls `", $name, "`. Its options are those of `tonic::client::Grpc`.")]
        pub struct $Client(tonic::client::Grpc<$crate::Transport>);

        impl $Client {
            pub fn new(channel: tonic::transport::Channel) -> Self {
                Self::through($crate::Transport::new(channel))
            }

            pub fn through(transport: $crate::Transport) -> Self {
                Self(tonic::client::Grpc::new(transport))
            }

            #[must_use]
            pub fn max_decoding_message_size(self, bytes: usize) -> Self {
                Self(self.0.max_decoding_message_size(bytes))
            }

            #[must_use]
            pub fn max_encoding_message_size(self, bytes: usize) -> Self {
                Self(self.0.max_encoding_message_size(bytes))
            }

            $(pub fn $method(
                &mut self,
                request: tonic::Request<$crate::service::service!(@sent $kind $request)>,
            ) -> impl Future<Output = Result<tonic::Response<$crate::service::service!(@received $kind $response)>, tonic::Status>> + Send {
                $crate::client::$kind(&mut self.0, $path, request)
            })+
        }
    };
}

pub(crate) use service;
